package io.weir.cluster.link;

import java.util.Optional;

/** The kind of traffic on a link. Each kind has its own connections, so that bulk data never delays a ping. */
public enum LinkKind {
    /** Membership and gossip. */
    CONTROL(1 << 20, 4 << 20),
    /** Facts about health, circuits and drains. */
    FACTS(1 << 20, 4 << 20),
    /** Flow replication. */
    FLOWS(64 << 10, 4 << 20),
    /**
     * Whole configurations. Earlier versions count such a connection as malformed; see {@link
     * Identity#takesConfigLinks}.
     */
    CONFIG(16 << 20, 32 << 20);

    private final int frameBytes;
    private final int queueBytes;

    LinkKind(int frameBytes, int queueBytes) {
        this.frameBytes = frameBytes;
        this.queueBytes = queueBytes;
    }

    /** The maximum frame size, in bytes. */
    public int frameBytes() {
        return frameBytes;
    }

    /** The size of the send queue for one peer, in bytes. */
    public int queueBytes() {
        return queueBytes;
    }

    byte code() {
        return (byte) ordinal();
    }

    static Optional<LinkKind> of(int code) {
        return code >= 0 && code < values().length ? Optional.of(values()[code]) : Optional.empty();
    }
}
