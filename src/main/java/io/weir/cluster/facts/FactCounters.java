package io.weir.cluster.facts;

import io.weir.flow.Frames;
import io.weir.policy.FactCounts;
import java.util.function.Consumer;

final class FactCounters {

    long sent;
    long received;
    long changed;
    long exchanges;
    long completedSyncs;
    long futureDated;
    private long malformed;
    private long otherVersion;

    /** Returns false if the frame is malformed. */
    boolean read(byte[] frame, Consumer<FactFrame> handler) {
        if (FactReader.hasUnknownVersion(frame)) {
            otherVersion++;
            return true;
        }
        FactFrame content;
        try {
            content = FactReader.read(frame);
        } catch (Frames.MalformedException invalid) {
            malformed++;
            return false;
        }
        handler.accept(content);
        return true;
    }

    FactCounts counts(long known, long overflows) {
        return new FactCounts(
                known,
                sent,
                received,
                changed,
                exchanges,
                completedSyncs,
                futureDated,
                malformed,
                otherVersion,
                overflows,
                0);
    }
}
