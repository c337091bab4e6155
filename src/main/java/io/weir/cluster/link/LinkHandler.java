package io.weir.cluster.link;

import io.weir.model.NodeId;

/**
 * Handles the frames that peers send. It is called by the connection's reader thread, so a slow handler slows the
 * sender down.
 */
public interface LinkHandler {

    /**
     * Handles a frame, in the order in which it was sent on its link.
     *
     * @throws IllegalArgumentException if the frame is malformed; this is counted, and the connection is closed
     */
    void frame(LinkKind kind, Identity peer, byte[] frame);

    /** Whether to accept the peer's frames of this kind. Refused frames are counted and dropped. */
    default boolean accepts(LinkKind kind, Identity peer) {
        return true;
    }

    /** A node's display name. */
    default String nameOf(NodeId node) {
        return node.name();
    }

    /** The verdict on a node that answers at a dialed address. */
    enum Answer {
        WANTED,
        /**
         * The node is a member that is already reached at its advertised address, so this connection is not needed. It
         * is closed, but not counted as refused.
         */
        MEMBER_ELSEWHERE,
        /** The address belongs to another member. */
        WRONG_NODE
    }

    /** Decides whether to accept the node that answered at an address, when no particular node was expected. */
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
