package io.weir.engine.image;

import io.weir.engine.DataplaneException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;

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
     * What a drain waits for: the open connections and half-open flows of one proxy to the target. An implementation that does not
     * distinguish proxies counts those of all proxies.
     *
     * @param proxy its number
     */
    default long flowsOn(int proxy, int target) {
        return flowsOn(target);
    }

    /**
     * The open connections whose proxy has none of these numbers, by the index of their target.
     *
     * @throws DataplaneException if the counters cannot be read
     */
    default Map<Integer, Long> flowsOfOtherProxies(Set<Integer> proxies) {
        return Map.of();
    }

    /**
     * The age of each proxy's oldest flow that has not ended, by the proxy's number. Peers' flows are included. Walks the flow table.
     *
     * @throws DataplaneException if the table cannot be read
     */
    default Map<Integer, Duration> oldestFlows() {
        return Map.of();
    }

    /** The highest number of a proxy that may still have connections, including removed proxies; 0 if there is none. */
    default int highestProxy() {
        return 0;
    }
}
