package io.weir.cluster.link;

import io.weir.model.NodeId;

/** Handles peers' frames on the connection's reader thread, so a slow handler applies backpressure to the sender. */
public interface LinkHandler {

    /**
     * Handles a frame. The frames of one link arrive in the order in which they were sent.
     *
     * @throws IllegalArgumentException if the frame is malformed. The error is counted, and the connection is closed
     */
    void onFrame(LinkKind kind, Identity peer, byte[] frame);

    /** Whether to accept a frame from this peer. A refused frame is counted and dropped. */
    default boolean accepts(LinkKind kind, Identity peer) {
        return true;
    }

    default String nameOf(NodeId node) {
        return node.name();
    }

    /** The outcome of dialing a peer. The connection is kept only for {@code WANTED}. */
    enum DialResult {
        WANTED,
        /**
         * We reached a known member through an alias, such as a VIP. This is not an error. But the connection is
         * closed, because a link must use the address that the member advertises.
         */
        MEMBER_ELSEWHERE,
        /** This node connected to a peer's address, but a different node answered. */
        WRONG_NODE
    }

    /** We dialed an address, and {@code peer} answered. Returns whether we want this connection. */
    default DialResult checkDialed(PeerAddress dialed, Identity peer) {
        return DialResult.WANTED;
    }

    /** Whether to keep a connection, incoming or outgoing. Called when the authenticated peer has sent its identity. */
    default boolean admit(Identity peer) {
        return true;
    }
}
