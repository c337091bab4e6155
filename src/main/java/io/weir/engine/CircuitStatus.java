package io.weir.engine;

import io.weir.policy.Circuit;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The state of a target's circuit breaker.
 *
 * @param errorRate the error rate from 0 to 1: of the window while closed, and of the trial while half-open
 * @param why the reason for opening; empty while closed
 * @param since when this state began, in milliseconds of the engine's clock; empty while closed
 * @param isHeld whether the operator opened the circuit. Then it stays open until the operator closes it
 */
public record CircuitStatus(State state, double errorRate, String why, OptionalLong since, boolean isHeld) {

    public enum State {
        CLOSED,
        HALF_OPEN,
        OPEN
    }

    /** @param circuit the circuit, or null for a closed one without errors */
    public static CircuitStatus of(@Nullable Circuit circuit) {
        return switch (circuit) {
            case null -> new CircuitStatus(State.CLOSED, 0, "", OptionalLong.empty(), false);
            case Circuit.Closed closed ->
                new CircuitStatus(State.CLOSED, closed.window().total().errorRate(), "", OptionalLong.empty(), false);
            case Circuit.Open open ->
                new CircuitStatus(State.OPEN, 0, open.why(), OptionalLong.of(open.since()), open.held());
            case Circuit.HalfOpen halfOpen ->
                new CircuitStatus(
                        State.HALF_OPEN,
                        halfOpen.trial().seen().errorRate(),
                        "on trial",
                        OptionalLong.of(halfOpen.trial().since()),
                        false);
        };
    }
}
