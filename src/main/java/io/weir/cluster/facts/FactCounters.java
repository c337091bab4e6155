package io.weir.cluster.facts;

import io.weir.flow.Frames;
import io.weir.policy.FactCounts;
import java.util.function.Consumer;

/**
 * Counts the updates that this node and its peers exchange about the state of targets. This class also parses the
 * received frames, and counts the malformed ones.
 */
final class FactCounters {

    long said;
    long heard;
    long changed;
    long exchanges;
    long agreed;
    long ahead;
    private long noRoom;
    private long malformed;
    private long otherVersion;

    /**
     * Parses a frame and passes it to the handler. A frame with an unknown protocol version is counted and dropped.
     *
     * @return false if the frame is malformed
     */
    boolean read(byte[] frame, Consumer<FactFrame> handler) {
        if (FactReader.isOfAnotherVersion(frame)) {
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

    /** Increments the "store full" counter if the outcome is NO_ROOM. Returns the outcome unchanged. */
    FactStore.Outcome count(FactStore.Outcome outcome) {
        noRoom += outcome == FactStore.Outcome.NO_ROOM ? 1 : 0;
        return outcome;
    }

    FactCounts counts(long known) {
        return new FactCounts(
                known, said, heard, changed, exchanges, agreed, ahead, malformed, otherVersion, noRoom, 0);
    }
}
