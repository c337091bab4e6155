// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import io.weir.model.ProxyTarget;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Keeps a drain from completing while the target's connections move to a peer, as in a failover.
 *
 * <p>Nodes count at different times. After a handover, this node's count is already 0 while the peer's last report is
 * still 0, so the sum would miss the connections. This node therefore waits until a peer reports connections. The wait
 * is limited, because the connections may close before the peer counts them. Times are in milliseconds.
 */
final class DrainHandovers {

    /** Leaves time for a peer that is busy taking over many flows. */
    private static final long MIN_WAIT_MS = 10_000;

    /** For each target that had connections at its last count, the node's handover counter at that time. */
    private final Map<ProxyTarget, Long> lastHandovers = new HashMap<>();

    private final Map<ProxyTarget, Long> waitUntil = new HashMap<>();

    /** Records the counts at the start of a drain. */
    void start(Map<ProxyTarget, Long> counts, long handovers) {
        counts.forEach((target, count) -> {
            if (count > 0) {
                lastHandovers.putIfAbsent(target, handovers);
            }
        });
    }

    /**
     * Records the counts of all running drains, and returns the targets whose drains must not complete yet.
     *
     * @param handovers the node's handover counter, read after the counts
     * @param interval the time between two counts
     */
    Set<ProxyTarget> update(
            Map<ProxyTarget, Long> counts,
            long handovers,
            Predicate<ProxyTarget> hasPeerConnections,
            Duration interval,
            long now) {
        waitUntil.values().removeIf(deadline -> now >= deadline);
        waitUntil.keySet().removeIf(hasPeerConnections);
        lastHandovers.forEach((target, before) -> {
            if (before != handovers) {
                waitUntil.put(target, now + Math.max(MIN_WAIT_MS, 2 * interval.toMillis()));
            }
        });
        lastHandovers.clear();
        start(counts, handovers);
        return Set.copyOf(waitUntil.keySet());
    }

    /** Forgets all other targets, so that an earlier handover does not delay their next drain. */
    void retain(Set<ProxyTarget> draining) {
        lastHandovers.keySet().retainAll(draining);
        waitUntil.keySet().retainAll(draining);
    }
}
