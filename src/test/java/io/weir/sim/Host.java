package io.weir.sim;

import io.weir.model.NodeId;
import java.util.Random;

/**
 * Provides a simulated {@link Process} with clocks, random numbers and a network. The process has no other access to
 * the simulation.
 */
public interface Host {

    NodeId id();

    /** Returns the boot number, which changes each time the node's process starts. */
    long bootId();

    /** Returns this node's monotonic time in milliseconds since boot. The value is not comparable between nodes. */
    long now();

    /** Milliseconds since 1970 by this host's wall clock, which can jump. */
    long wallMillis();

    /** The simulation's random generator, so that a seed reproduces every choice. */
    Random random();

    /** Sends a message to all nodes. It can arrive late, twice, out of order, or not at all. */
    void gossip(byte[] frame);

    /**
     * Sends a frame to one peer. Frames arrive in order, and are lost only if the link breaks. Returns false if there
     * is no link, or if the link's queue is full.
     */
    boolean offer(NodeId peer, Lane lane, byte[] frame);
}
