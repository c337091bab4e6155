/**
 * Simulates a cluster in one thread, with a virtual clock and a network that loses, delays, reorders and duplicates
 * messages. Nodes can die or be partitioned. All random choices come from one seed. {@link io.weir.sim.World} is the
 * simulation. Each start of a node creates a {@link io.weir.sim.Process}, which runs the real state machines.
 */
package io.weir.sim;
