package io.weir.engine.image;

import io.weir.engine.DataplaneException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;

/**
 * Counts the active flows of targets. The engine needs the counts during drains, and before it reuses the BPF map entry
 * of a removed target.
 */
public interface ActiveFlows {

    /**
     * Returns the number of flows to a target, including closing and half-open flows and flows replicated from peers.
     *
     * @param target the target's index in the data path
     * @throws DataplaneException if the counters cannot be read
     */
    long flowsOn(int target);

    /**
     * Returns the number of open and half-open flows from one proxy to a target. A drain waits for these flows.
     *
     * @param proxy the proxy's number in the data path
     */
    long flowsOn(int proxy, int target);

    /**
     * Counts the open connections per target index, leaving out the proxies whose numbers are in {@code proxies}.
     *
     * @throws DataplaneException if the counters cannot be read
     */
    Map<Integer, Long> flowsOfOtherProxies(Set<Integer> proxies);

    /**
     * Scans the flow table for the age of each proxy's oldest live flow, including flows replicated from peers.
     *
     * @return the ages by proxy number
     * @throws DataplaneException if the table cannot be read
     */
    Map<Integer, Duration> oldestFlows();

    /** Returns the highest proxy id that may still have connections, even if that proxy was removed; 0 if none. */
    int highestProxy();
}
