package io.weir.cluster.link;

import io.weir.cluster.revision.Revision;

/**
 * The kind of traffic on a link. Each kind has its own connections, so that bulk data never delays a ping. The ordinals
 * are part of the wire format.
 */
public enum LinkKind {
    /** Carries membership messages and gossip. */
    CONTROL(1 << 20, 4 << 20),
    /** Carries the health, circuit breaker and drain state of targets. */
    FACTS(1 << 20, 4 << 20),
    FLOWS(64 << 10, 4 << 20),
    /** Carries whole configurations. Older Weir versions reject such links; see {@link Identity#acceptsConfigLinks}. */
    CONFIG(Revision.MAX_ENCODED_BYTES, 2 * Revision.MAX_ENCODED_BYTES);

    private final int maxFrameBytes;
    private final int queueBytes;

    LinkKind(int maxFrameBytes, int queueBytes) {
        this.maxFrameBytes = maxFrameBytes;
        this.queueBytes = queueBytes;
    }

    public int maxFrameBytes() {
        return maxFrameBytes;
    }

    public int queueBytes() {
        return queueBytes;
    }

    /**
     * Whether each end of such a link has its own platform thread. Flow replication sends thousands of frames per
     * second, and waking a virtual thread for a frame costs more than encrypting and sending it.
     */
    boolean usesPlatformThreads() {
        return this == FLOWS;
    }
}
