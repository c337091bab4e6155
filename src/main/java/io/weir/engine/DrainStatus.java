package io.weir.engine;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Drain;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.Set;

/**
 * The state of a target's drain. Times are milliseconds of the engine's clock.
 *
 * @param since when the drain began
 * @param endedAt when the drain ended; empty while it is running
 * @param timeout the time after which the drain ends even if connections are left
 * @param current the number of connections at the last count
 * @param initial the number of connections at the start
 * @param uncounted the peers that have not reported their connections yet
 */
public record DrainStatus(
        ProxyTarget target,
        State state,
        long since,
        OptionalLong endedAt,
        Duration timeout,
        long current,
        long initial,
        Set<NodeId> uncounted) {

    public DrainStatus {
        uncounted = Set.copyOf(uncounted);
    }

    public enum State {
        DRAINING,
        COMPLETED,
        TIMEOUT,
        CANCELLED
    }

    /** Returns a copy of this status in the state CANCELLED. */
    public DrainStatus cancelled(long now) {
        return new DrainStatus(
                target, State.CANCELLED, since, OptionalLong.of(now), timeout, current, initial, uncounted);
    }

    public static DrainStatus of(ProxyTarget target, Drain drain) {
        Drain.Course progress = drain.course();
        State state = switch (drain) {
            case Drain.Draining _ -> State.DRAINING;
            case Drain.Completed _ -> State.COMPLETED;
            case Drain.TimedOut _ -> State.TIMEOUT;
            case Drain.Cancelled _ -> State.CANCELLED;
        };
        return new DrainStatus(
                target,
                state,
                progress.since(),
                drain.endedAt(),
                progress.timeout(),
                progress.current(),
                progress.initial(),
                progress.uncounted());
    }
}
