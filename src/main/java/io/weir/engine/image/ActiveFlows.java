package io.weir.engine.image;

import io.weir.engine.DataplaneException;

/**
 * Port: the number of active flows of each target. The engine asks it before it reuses the index of a removed target, and during
 * drains.
 */
@FunctionalInterface
public interface ActiveFlows {

    /**
     * Flows that need the target's index: open, closing and half-open ones, and those of peers that this node may take over.
     *
     * @param target its index
     * @throws DataplaneException if the counters cannot be read
     */
    long flowsOn(int target);

    /**
     * What a drain waits for: the open connections and half-open flows of one proxy to the target. An implementation that does not distinguish proxies returns all.
     *
     * @param proxy its number
     */
    default long flowsOn(int proxy, int target) {
        return flowsOn(target);
    }
}
