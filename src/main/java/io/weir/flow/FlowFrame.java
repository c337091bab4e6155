package io.weir.flow;

import java.util.BitSet;
import java.util.List;

/**
 * The messages of flow replication. Each node sends its own flows as a stream of numbered frames ({@link OwnerFrame})
 * and answers the frames of its peers ({@link Answer}), so both kinds travel in both directions.
 */
sealed interface FlowFrame {

    /** The number of the owner's stream. A restarted stream has a new number. */
    int stream();

    /** Sent by the owner of the flows. */
    sealed interface OwnerFrame extends FlowFrame {

        Head head();

        @Override
        default int stream() {
            return head().stream();
        }
    }

    /** Sent back to the owner. */
    sealed interface Answer extends FlowFrame {}

    /**
     * The header of a frame.
     *
     * @param number the frame's sequence number in the stream, starting at 1
     * @param millis the low 32 bits of the owner's clock when the frame was begun. Only differences are meaningful
     */
    record Head(int stream, int number, int millis) {}

    /**
     * Starts a stream. The owner sends nothing more until this is acknowledged, so a peer that does not listen costs
     * nothing. It is repeated every second while the stream waits for its table walk.
     *
     * @param table the id of the owner's flow table; see {@link OwnFlows#table}
     * @param secret the key of the fingerprints in digests
     */
    record Hello(Head head, long table, long secret) implements OwnerFrame {}

    /** Announces that all flows of these buckets follow, up to {@link End}. Changes of any bucket may be mixed in. */
    record Begin(Head head, BitSet buckets) implements OwnerFrame {}

    /** Opened and closed flows, in the order of their events. */
    record Changes(Head head, List<Change> changes) implements OwnerFrame {}

    /** Ends the buckets announced by {@link Begin}. A flow of these buckets that was not sent no longer exists. */
    record End(Head head, Digest digest) implements OwnerFrame {}

    /** The digest of all flows sent so far. */
    record Sum(Head head, Digest digest) implements OwnerFrame {}

    /** The digest of each bucket. */
    record BucketSums(Head head, int[] counts, long[] sums) implements OwnerFrame {}

    /** The sender does not replicate flows and wants none, until it sends {@link Hello}. Belongs to no stream. */
    record Silence(Head head) implements OwnerFrame {

        static final Silence FRAME = new Silence(new Head(0, 0, 0));
    }

    /** A flow that the owner has opened or closed. */
    record Change(boolean open, FlowRecord flow) {}

    /** Acknowledges that all frames up to this number were applied. */
    record Ack(int stream, int number) implements Answer {}

    /** Requests the sums of all buckets, because the digests differ. */
    record Differ(int stream) implements Answer {}

    /** Asks the owner to send the flows of these buckets again. */
    record Ask(int stream, BitSet buckets) implements Answer {}

    /** Asks the owner to start a new stream, because this one cannot be continued. */
    record Again(int stream) implements Answer {}
}
