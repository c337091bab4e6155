package io.weir.cluster.link;

import io.weir.model.NodeId;

/** Handles what peers send. Called by the thread that reads the connection, so a slow handler slows the sender down. */
public interface LinkHandler {

    /**
     * Handles a frame, in the order in which it was sent on its link.
     *
     * @throws IllegalArgumentException if the frame is malformed; this is counted, and the connection is closed
     */
    void frame(LinkKind kind, Identity peer, byte[] frame);

    /** @return false to count and drop the peer's frames of this kind */
    default boolean accepts(LinkKind kind, Identity peer) {
        return true;
    }

    /** What people call a node. */
    default String nameOf(NodeId node) {
        return node.name();
    }

    /** What to do with a node that answers at an address. */
    enum Answer {
        WANTED,
        /** It is a member, and is reached at its own address. The connection is closed without a refusal. */
        MEMBER_ELSEWHERE,
        /** The address is another member's. */
        WRONG_NODE
    }

    /** Called when a node, maybe this one itself, has answered at an address that was called without a node's name. */
    default Answer answered(PeerAddress called, Identity answering) {
        return Answer.WANTED;
    }

    /**
     * Called when a peer has proved that it has our key and has sent its identity, on incoming and outgoing
     * connections.
     *
     * @return false to refuse the connection
     */
    default boolean admit(Identity peer) {
        return true;
    }
}
