package io.weir.cluster.link;

import io.weir.model.NodeId;

/**
 * Handles the frames that peers send. The handler runs on the connection's reader thread, so a slow handler applies
 * backpressure to the sender.
 */
public interface LinkHandler {

    /**
     * Handles a frame. The frames of one link arrive in the order in which they were sent.
     *
     * @throws IllegalArgumentException if the frame is malformed. The error is counted, and the connection is closed
     */
    void frame(LinkKind kind, Identity peer, byte[] frame);

    /** Whether to accept the peer's frames of this kind. Refused frames are counted and dropped. */
    default boolean accepts(LinkKind kind, Identity peer) {
        return true;
    }

    default String nameOf(NodeId node) {
        return node.name();
    }

    /** Whether to keep a connection, given the node that answered at the dialed address. */
    enum Answer {
        WANTED,
        /**
         * A known member answered at one of its aliases. The connection is closed, because the member is already
         * reached at its advertised address. This does not count as a refusal.
         */
        MEMBER_ELSEWHERE,
        /** The dialed address belongs to a different member than the node that answered. */
        WRONG_NODE
    }

    /** Decides whether to keep an outgoing connection. Called only if any node may answer, as for a seed. */
    default Answer answered(PeerAddress called, Identity answering) {
        return Answer.WANTED;
    }

    /**
     * Called when an authenticated peer has sent its identity, on incoming and outgoing connections.
     *
     * @return false to refuse the connection
     */
    default boolean admit(Identity peer) {
        return true;
    }
}
