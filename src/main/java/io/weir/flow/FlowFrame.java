package io.weir.flow;

import java.util.BitSet;
import java.util.List;

/**
 * The messages of flow replication. A node sends its own flows as a stream of numbered {@link OwnerFrame}s, and peers
 * respond with {@link Reply}s. To detect lost updates, the nodes compare their flows, grouped into 1,024 hash buckets.
 */
sealed interface FlowFrame {

    /** The stream id changes whenever the replication stream is restarted. */
    int stream();

    /** Sent by the node that owns the flows. */
    sealed interface OwnerFrame extends FlowFrame {

        Head head();

        @Override
        default int stream() {
            return head().stream();
        }
    }

    sealed interface Reply extends FlowFrame {}

    /**
     * @param number the frame's sequence number, starting at 1
     * @param millis the sender's timestamp, truncated to 32 bits. Only differences between frames are meaningful
     */
    record Head(int stream, int number, int millis) {}

    /**
     * Starts a replication stream. No flows are sent until the peer acknowledges this frame. This avoids wasting work
     * on an unresponsive peer.
     *
     * @param tableId identifies the sender's flow table
     * @param secret the hash key for flow checksums
     */
    record Hello(Head head, long tableId, long secret) implements OwnerFrame {}

    /** Announces that all flows in these hash buckets will be sent. Normal flow updates continue in the meantime. */
    record Begin(Head head, BitSet buckets) implements OwnerFrame {}

    /** Carries opened and closed flows, in the order in which the events occurred. */
    record Changes(Head head, List<Change> changes) implements OwnerFrame {}

    /**
     * Ends the transfer of the hash buckets that {@link Begin} announced. The receiver then deletes any flow in those
     * buckets that was not sent.
     */
    record End(Head head, Digest digest) implements OwnerFrame {}

    /** Carries a checksum of all flows sent so far, so that the receiver can verify its copy. */
    record Sum(Head head, Digest digest) implements OwnerFrame {}

    /** Carries the flow count and checksum of each hash bucket, so that the receiver can locate a mismatch. */
    record BucketSums(Head head, int[] counts, long[] sums) implements OwnerFrame {}

    /**
     * Announces that the sender has disabled flow replication. Peers must send it no flows until it sends a
     * {@link Hello}. This frame is not part of any replication stream.
     */
    record Silence(Head head) implements OwnerFrame {

        static final Silence FRAME = new Silence(new Head(0, 0, 0));
    }

    record Change(boolean open, FlowRecord flow) {}

    /** Acknowledges that all frames up to this number were applied. */
    record Ack(int stream, int number) implements Reply {}

    /** Requests the checksum of each hash bucket, because the overall checksums do not match. */
    record SumsRequest(int stream) implements Reply {}

    /** Asks a peer to resend all of its flows that are in these hash buckets. */
    record ResendRequest(int stream, BitSet buckets) implements Reply {}

    /** Asks the sender to start a new stream, because the current stream cannot be continued. */
    record RestartRequest(int stream) implements Reply {}
}
