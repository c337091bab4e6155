package io.weir.policy;

import java.util.OptionalLong;

/**
 * The state of a half-open circuit breaker, which tests its target with a few trial connections.
 *
 * @param since when the circuit became half-open
 * @param firstShare the fraction of its weight that the target gets at first, above 0 and up to 1
 * @param seen how many trial connections have started, finished and failed
 * @param filledAt when enough trial connections had started; empty until then
 * @param passedAt when enough trial connections had succeeded; empty until then
 */
public record Trial(long since, double firstShare, Sample seen, OptionalLong filledAt, OptionalLong passedAt) {

    /** A target on trial starts with at least 1% of its normal weight. With less, it might get no traffic at all. */
    private static final double MIN_SHARE = 0.01;

    private static final double MAX_FIRST_SHARE = 0.25;

    /**
     * Starts sending a few trial connections to a target whose circuit breaker has become half-open.
     *
     * @param normalLoad how many connections the target normally gets during the circuit breaker's window
     * @param required how many trial connections to send
     */
    static Trial start(long normalLoad, int required, long now) {
        double share = (double) required / Math.max(1, normalLoad);
        double first = Math.clamp(share, MIN_SHARE, MAX_FIRST_SHARE);
        return new Trial(now, first, Sample.NONE, OptionalLong.empty(), OptionalLong.empty());
    }

    Trial plus(Sample sample, int required, long now) {
        Sample total = seen.plus(sample);
        long succeeded = total.concluded() - total.errors();
        OptionalLong filled = filledAt.isEmpty() && total.started() >= required ? OptionalLong.of(now) : filledAt;
        OptionalLong passed = passedAt.isEmpty() && succeeded >= required ? OptionalLong.of(now) : passedAt;
        return new Trial(since, firstShare, total, filled, passed);
    }

    boolean hasPending() {
        return seen.started() > seen.concluded();
    }

    /** Returns the fraction of its normal weight that the target gets while its circuit breaker is half-open. */
    double share(long stepMs, long now) {
        // Keep doubling the target's weight, so that it gets its trial connections even if traffic is low.
        long doublings = Math.min(30, Math.max(0, now - since) / stepMs);
        // Once enough trial connections have started, send no more, and wait for their results.
        return filledAt.isPresent() ? 0 : Math.min(1, firstShare * (1L << doublings));
    }

    long fullWeightAt(long stepMs) {
        int doublings = 0;
        while (firstShare * (1L << doublings) < 1) {
            doublings++;
        }
        return since + doublings * stepMs;
    }
}
