package io.weir.engine.image;

import io.weir.engine.DataplaneException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;

/**
 * Counts the active flows of targets. The engine needs the counts to finish a drain, and to free the map entry of a
 * removed target.
 *
 * <p>The methods identify targets and proxies by their numbers in the data path. A failed read throws
 * {@link DataplaneException}.
 */
public interface ActiveFlows {

    /** Counts all flows to a target: half-open, open, closing and replicated. */
    long flowsOn(int target);

    /** Counts the open and half-open flows from one proxy to a target. A drain waits for these flows. */
    long flowsOn(int proxy, int target);

    /** Counts the open connections of each target, leaving out the given proxies. */
    Map<Integer, Long> flowsOfOtherProxies(Set<Integer> proxies);

    /** Returns a counter that changes whenever this node gives up a flow, because a peer now forwards that flow. */
    long handovers();

    /** Scans the flow table for the age of each proxy's oldest live flow, including flows replicated from peers. */
    Map<Integer, Duration> oldestFlows();

    /** Returns the highest proxy id that may still have connections, even if that proxy was removed; 0 if none. */
    int highestProxy();
}
