// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import io.weir.model.ProxyTarget;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * Keeps one outage from opening a target's circuit twice.
 *
 * <p>An unanswered handshake counts as an error only after {@code :syn-timeout-sec}, when the target may have recovered.
 * So the handshakes that are pending while the circuit is open are <em>stale</em>, and their timeouts are ignored.
 *
 * <p>The data path only counts handshakes, so this class cannot tell which handshake has timed out. It may ignore the
 * timeout of a new handshake instead of a stale one, but never more timeouts than there were stale handshakes.
 */
final class StaleHandshakes {

    /** An upper bound for the stale handshakes that are still pending. Has no entries with the value 0. */
    private final Map<ProxyTarget, Long> pending = new HashMap<>();

    /**
     * Records one reading of a target's counters, and returns how many of its timeouts the circuit breaker must count.
     *
     * @param timeouts the handshakes that have timed out since the previous reading
     * @param halfOpen all pending handshakes of the target
     */
    long update(ProxyTarget target, boolean isCircuitOpen, long timeouts, long halfOpen) {
        long stale = pending.getOrDefault(target, 0L);
        long ignored = Math.min(stale, timeouts);
        // A stale handshake can also end without a timeout, if the client's retransmitted SYN succeeds.
        long remaining = isCircuitOpen ? halfOpen : Math.min(stale - ignored, halfOpen);
        if (remaining > 0) {
            pending.put(target, remaining);
        } else {
            pending.remove(target);
        }
        return timeouts - ignored;
    }

    /** Forgets all other targets. */
    void retain(Set<ProxyTarget> targets) {
        pending.keySet().retainAll(targets);
    }
}
