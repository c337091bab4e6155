package io.weir.api;

import io.weir.engine.DrainStatus;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;

/**
 * A drain that goes on or has ended.
 *
 * @param endedAt empty while it goes on
 * @param timeout after which the drain ends even if connections are left
 * @param current the proxy's open connections and half-open flows to the target, when last counted
 * @param initial connections at the start
 * @param uncounted nodes that have not reported their connections yet
 */
public record DrainReport(
        ProxyTarget target,
        DrainStatus.State state,
        Instant startedAt,
        Optional<Instant> endedAt,
        Duration timeout,
        long current,
        long initial,
        Set<NodeId> uncounted) {

    public DrainReport {
        uncounted = Set.copyOf(uncounted);
    }

    /** Whether the drain has ended: completed, undone, or timed out. */
    public boolean isOver() {
        return state != DrainStatus.State.DRAINING;
    }

    /** The time from its start to its end, or to now. */
    public Duration elapsed() {
        return Duration.between(startedAt, endedAt.orElseGet(Instant::now));
    }
}
