package io.weir.sim;

import io.weir.model.NodeId;
import java.util.Set;

/**
 * One run of a node, from start to stop. Its state is lost when it ends. The simulation calls it from one thread, and
 * never reentrantly.
 */
public interface Process {

    /** Called once, before all other methods. */
    default void started() {}

    /** Called regularly, as time passes. */
    default void tick() {}

    /**
     * New, empty links to a live peer are up. If there were links before, {@link #down} or {@link #dead} is called
     * first.
     */
    default void up(NodeId peer) {}

    /** The links are broken, and frames in transit are lost. The peer may still be alive. */
    default void down(NodeId peer) {}

    /** The peer shut down cleanly, and its links are closed. */
    default void left(NodeId peer) {}

    /** The peer is declared dead, rightly or not; its links are broken. */
    default void dead(NodeId peer, Set<NodeId> survivors) {}

    default void gossiped(byte[] frame) {}

    default void received(NodeId from, Lane lane, byte[] frame) {}
}
