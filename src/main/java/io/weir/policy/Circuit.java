package io.weir.policy;

import io.weir.model.CircuitBreaker;
import io.weir.model.NodeId;
import io.weir.model.Plural;
import java.util.OptionalLong;

/**
 * The circuit breaker state of a proxy's target. An open circuit excludes a target whose connections fail. Each proxy
 * counts only its own errors. A target without a port has one circuit for all ports of its proxy.
 *
 * <p>The table shows the next state for each state (row) and {@link Event} (column). The event {@code Counted} delivers
 * new connection and error counts. The other three events are operator commands. A circuit is "held" if the operator
 * opened it.
 *
 * <pre>
 * state       Counted                                           ForceOpen   ForceClose  Reset
 * CLOSED      OPEN on too many errors                           OPEN, held  refused     CLOSED, counts cleared
 * OPEN        HALF_OPEN after reset-timeout                     OPEN, held  CLOSED      CLOSED
 * OPEN, held  OPEN, held                                        refused     CLOSED      CLOSED
 * HALF_OPEN   OPEN on an error, or if the trial times out;      OPEN, held  CLOSED      CLOSED
 *             CLOSED when the trial connections succeed
 * </pre>
 *
 * <p>Two more events, {@code PeerOpened} and {@code PeerClosed}, copy the state from another node, including "held".
 * They are never refused.
 *
 * <p>The circuit opens when the errors in the sliding window reach both error-threshold and error-rate-threshold. With
 * fewer than min-requests connections in the window, only error-threshold applies. An open circuit counts nothing. If
 * the circuit breaker is disabled on this node, the circuit is closed unless it is held.
 *
 * <p>A half-open circuit admits a few trial connections ({@code :half-open-requests}) while the target's weight rises.
 * It closes if they succeed and no RST follows within {@link #SETTLE_MS}. If too few clients connect to complete the
 * trial, the circuit closes anyway, after a further wait at full weight ({@code :reset-timeout-ms}).
 */
public sealed interface Circuit {

    Circuit CLOSED = new Closed(ErrorWindow.EMPTY);

    /**
     * How long to wait before trusting a successful trial connection. The target may accept the connection and then
     * reset it.
     */
    long SETTLE_MS = 2000;

    /** A half-open circuit waits at least this long for its trial connections: twice the default SYN timeout. */
    long SHORTEST_VERDICT_MS = 60_000;

    record Closed(ErrorWindow window) implements Circuit {}

    /**
     * The circuit is open, so the target gets no new connections.
     *
     * @param held true if the operator opened the circuit. It then stays open until the operator closes it
     * @param usual how many connections the target got per sliding window before the circuit opened
     */
    record Open(long since, boolean held, long usual, String why) implements Circuit {}

    /** The target is being tested with a few connections. */
    record HalfOpen(Trial trial, long usual) implements Circuit {}

    sealed interface Event {
        /** A new sample of connection counts. The caller must send one at least once a second. */
        record Counted(Sample sample) implements Event {}

        record ForceOpen() implements Event {}

        /** The operator closes the circuit. The effect is the same as if the trial connections had succeeded. */
        record ForceClose() implements Event {}

        /** Returns to the initial state and clears all counts. */
        record Reset() implements Event {}

        /** A node has opened the circuit for the whole cluster. */
        record PeerOpened(boolean held, String why) implements Event {}

        /** The given node closed the circuit for the whole cluster. */
        record PeerClosed(NodeId node) implements Event {}
    }

    default Transition<Circuit> on(Event event, CircuitBreaker breaker, long now) {
        return switch (event) {
            case Event.Counted counted -> onCounted(counted.sample(), breaker, now);
            case Event.ForceOpen() ->
                isHeld()
                        ? Transition.refused(this, "the operator has already opened the circuit")
                        : open(true, "opened by the operator", now);
            case Event.ForceClose() ->
                this instanceof Closed
                        ? Transition.refused(this, "the circuit is already closed")
                        : Transition.to(CLOSED, "closed by the operator");
            case Event.Reset() ->
                this instanceof Closed ? Transition.stayed(CLOSED) : Transition.to(CLOSED, "reset by the operator");
            case Event.PeerOpened(boolean held, String why) ->
                breaker.enabled() || held ? open(held, why, now) : Transition.stayed(this);
            case Event.PeerClosed(NodeId node) ->
                this instanceof Closed ? Transition.stayed(this) : Transition.to(CLOSED, "closed by " + node);
        };
    }

    private boolean isHeld() {
        return this instanceof Open open && open.held;
    }

    private Transition<Circuit> open(boolean held, String why, long now) {
        return switch (this) {
            case Closed(ErrorWindow window) ->
                Transition.to(new Open(now, held, window.total().concluded(), why), why);
            case Open open when held && !open.held -> Transition.to(new Open(open.since, true, open.usual, why), why);
            case Open open -> Transition.stayed(open);
            case HalfOpen halfOpen -> Transition.to(new Open(now, held, halfOpen.usual, why), why);
        };
    }

    private Transition<Circuit> onCounted(Sample sample, CircuitBreaker breaker, long now) {
        if (!breaker.enabled() && !isHeld()) {
            return this instanceof Closed
                    ? Transition.stayed(CLOSED)
                    : Transition.to(CLOSED, "the circuit breaker was switched off");
        }
        long resetMs = breaker.resetTimeout().toMillis();
        return switch (this) {
            case Closed closed -> evaluateWindow(closed.window, sample, breaker, now);
            case Open open when open.held || now < open.since + resetMs -> Transition.stayed(open);
            case Open open ->
                Transition.to(
                        new HalfOpen(Trial.start(open.usual, breaker.halfOpenRequests(), now), open.usual),
                        "on trial after " + resetMs + " ms");
            case HalfOpen halfOpen ->
                onTrial(halfOpen.trial.plus(sample, breaker.halfOpenRequests(), now), halfOpen.usual, breaker, now);
        };
    }

    private static Transition<Circuit> evaluateWindow(
            ErrorWindow before, Sample sample, CircuitBreaker breaker, long now) {
        ErrorWindow window = before.plus(sample, breaker.window(), now);
        Sample total = window.total();
        boolean rateApplies = total.concluded() >= breaker.minRequests();
        boolean isOverThreshold = total.errors() >= breaker.errorThreshold()
                && (!rateApplies || total.errorRate() >= breaker.errorRateThreshold());
        // The error rate can cross the threshold merely because old successes have left the sliding window. That must
        // not open the circuit, so also require a new error.
        if (!isOverThreshold || sample.errors() == 0) {
            return Transition.stayed(new Closed(window));
        }
        String why = Plural.of(total.errors(), "error") + " in " + Plural.of(total.concluded(), "connection")
                + " within " + breaker.window().toMillis() + " ms";
        return Transition.to(new Open(now, false, total.concluded(), why), why);
    }

    private Transition<Circuit> onTrial(Trial trial, long usual, CircuitBreaker breaker, long now) {
        long resetMs = breaker.resetTimeout().toMillis();
        if (trial.seen().errors() > 0) {
            return open(false, Plural.of(trial.seen().errors(), "error") + " on trial", now);
        }
        if (hasElapsed(trial.passedAt(), SETTLE_MS, now)) {
            return Transition.to(CLOSED, "its trial connections succeeded");
        }
        if (trial.passedAt().isEmpty() && hasElapsed(trial.filledAt(), Math.max(SHORTEST_VERDICT_MS, resetMs), now)) {
            return open(false, "its trial connections timed out without a result", now);
        }
        if (trial.filledAt().isEmpty() && !trial.hasPending() && now >= trial.fullWeightAt(stepMs(breaker)) + resetMs) {
            return Transition.to(CLOSED, "no trial connection failed");
        }
        return Transition.stayed(new HalfOpen(trial, usual));
    }

    private static boolean hasElapsed(OptionalLong since, long delayMs, long now) {
        return since.isPresent() && now >= since.getAsLong() + delayMs;
    }

    /** Returns the time between weight increases for a recovering target. */
    private static long stepMs(CircuitBreaker breaker) {
        return Math.max(1000, breaker.resetTimeout().toMillis() / 10);
    }

    /** An open circuit excludes the target, and a half-open circuit lowers its weight. */
    default Candidate applied(Candidate candidate, CircuitBreaker breaker, long now) {
        return switch (this) {
            case Closed closed -> candidate;
            case Open open -> candidate.excluded(new Exclusion(Cause.CIRCUIT_OPEN, open.why));
            case HalfOpen halfOpen -> candidate.halfOpen(halfOpen.trial.share(stepMs(breaker), now));
        };
    }
}
