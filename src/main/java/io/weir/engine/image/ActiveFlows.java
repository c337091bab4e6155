package io.weir.engine.image;

import io.weir.engine.DataplaneException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;

/**
 * Counts the active flows of targets. The engine needs the counts during drains, and before it reuses the index of a
 * removed target.
 */
@FunctionalInterface
public interface ActiveFlows {

    /**
     * The number of flows that use a target's index: open, closing and half-open flows, and shadows.
     *
     * @param target the target's index
     * @throws DataplaneException if the counters cannot be read
     */
    long flowsOn(int target);

    /**
     * The number of open and half-open flows from one proxy to a target, which a drain waits for. By default, the flows
     * of all proxies are counted.
     *
     * @param proxy the proxy's number
     */
    default long flowsOn(int proxy, int target) {
        return flowsOn(target);
    }

    /**
     * The open connections of all proxies except these, by target index.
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

    /** The highest proxy number that may still have connections, including removed proxies; 0 if there is none. */
    default int highestProxy() {
        return 0;
    }
}
