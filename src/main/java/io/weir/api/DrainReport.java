package io.weir.api;

import io.weir.engine.DrainStatus;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;

/**
 * A running or finished drain.
 *
 * @param endedAt when the drain ended; empty while it is running
 * @param timeout the time after which the drain ends even if connections remain
 * @param current the proxy's open and half-open connections to the target at the last count
 * @param initial the number of connections when the drain started
 * @param uncounted the nodes that have not reported their connections yet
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

    /** The time from the start of the drain to its end, or until now if it is still running. */
    public Duration elapsed() {
        return Duration.between(startedAt, endedAt.orElseGet(Instant::now));
    }
}
