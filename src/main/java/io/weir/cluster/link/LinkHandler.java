package io.weir.cluster.link;

import io.weir.model.NodeId;

/** Handles peers' frames on the connection's reader thread, so a slow handler applies backpressure to the sender. */
public interface LinkHandler {

    /**
     * Handles a frame. The frames of one link arrive in the order in which they were sent.
     *
     * @throws IllegalArgumentException if the frame is malformed. The error is counted, and the connection is closed
     */
    void frame(LinkKind kind, Identity peer, byte[] frame);

    /** Whether to accept a frame from this peer. A refused frame is counted and dropped. */
    default boolean accepts(LinkKind kind, Identity peer) {
        return true;
    }

    default String nameOf(NodeId node) {
        return node.name();
    }

    /** Classifies the node that accepted an outgoing connection. Only {@code WANTED} keeps the connection open. */
    enum Answer {
        WANTED,
        /**
         * A known cluster member answered, but not at its advertised address (for example, at a VIP). Members are
         * contacted only at their advertised addresses, so the connection is closed without counting an error.
         */
        MEMBER_ELSEWHERE,
        /** This node dialed one member's address, but a different node answered. */
        WRONG_NODE
    }

    /** Decides whether to keep an outgoing connection. Called only if the peer was dialed by address alone. */
    default Answer answered(PeerAddress dialed, Identity answering) {
        return Answer.WANTED;
    }

    /** Whether to keep a connection, incoming or outgoing. Called when the authenticated peer has sent its identity. */
    default boolean admit(Identity peer) {
        return true;
    }
}
