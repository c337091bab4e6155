package io.weir.sim;

/**
 * The faults of the simulated network.
 *
 * @param loss the probability that a gossip message is lost, from 0 to 1. Duplicates are lost independently
 * @param duplication the probability that a gossip message arrives twice, from 0 to 1
 * @param maxDelayMs the maximum delay of a frame or gossip message. Delays are independent, so gossip can be reordered
 * @param linkCapacity how many frames can be in transit in one direction of a link
 */
public record Faults(double loss, double duplication, int maxDelayMs, int linkCapacity) {

    public static final Faults NONE = new Faults(0, 0, 2, 1000);

    public static final Faults LOSSY = new Faults(0.3, 0.2, 400, 20);
}
