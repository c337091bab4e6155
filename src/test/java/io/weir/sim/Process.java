package io.weir.sim;

import io.weir.model.NodeId;
import java.util.Set;

/**
 * A simulated node process, from its start to its stop. Its state is lost when it stops. The simulation calls its
 * methods from one thread, and never reentrantly.
 */
public interface Process {

    /** Called once, before all other methods. */
    default void onStart() {}

    /** Called regularly, as time passes. */
    default void tick() {}

    /**
     * Called when this node has connected to a peer. On a reconnect, {@link #onPeerDown} or {@link #onPeerDead} is always called
     * first for the old connection.
     */
    default void onPeerUp(NodeId peer) {}

    /** Called when the links to a peer break. Frames in transit are lost, but the peer may still be alive. */
    default void onPeerDown(NodeId peer) {}

    /** Called when a peer has shut down cleanly and closed its links. */
    default void onPeerLeft(NodeId peer) {}

    /**
     * Called when the failure detector declares a peer dead. The peer may in fact be alive, but the links to it are
     * closed.
     */
    default void onPeerDead(NodeId peer, Set<NodeId> survivors) {}

    default void onGossip(byte[] frame) {}

    default void onFrame(NodeId from, Lane lane, byte[] frame) {}
}
