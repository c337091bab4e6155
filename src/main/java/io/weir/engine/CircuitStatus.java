package io.weir.engine;

import io.weir.policy.Circuit;
import io.weir.policy.Trial;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The state of a target's circuit breaker.
 *
 * @param errorRate the error rate from 0 to 1. It covers the sliding window while the circuit is closed, and the trial
 *     connections while it is half-open
 * @param why the reason why the circuit opened; empty while it is closed
 * @param since when this state began, in milliseconds of the engine's clock; empty while the circuit is closed
 * @param isHeld whether the operator opened the circuit, which then stays open until the operator closes it
 */
public record CircuitStatus(State state, double errorRate, String why, OptionalLong since, boolean isHeld) {

    public enum State {
        CLOSED,
        HALF_OPEN,
        OPEN
    }

    /** Returns the status of a circuit. Null stands for a closed circuit without errors. */
    public static CircuitStatus of(@Nullable Circuit circuit) {
        return switch (circuit) {
            case null -> new CircuitStatus(State.CLOSED, 0, "", OptionalLong.empty(), false);
            case Circuit.Closed closed ->
                new CircuitStatus(State.CLOSED, closed.window().total().errorRate(), "", OptionalLong.empty(), false);
            case Circuit.Open open ->
                new CircuitStatus(State.OPEN, 0, open.why(), OptionalLong.of(open.since()), open.held());
            case Circuit.HalfOpen(Trial trial, long _) ->
                new CircuitStatus(
                        State.HALF_OPEN, trial.seen().errorRate(), "on trial", OptionalLong.of(trial.since()), false);
        };
    }
}
