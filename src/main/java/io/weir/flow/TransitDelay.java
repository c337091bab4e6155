package io.weir.flow;

/**
 * Estimates a frame's network delay relative to a baseline: the lowest delay seen so far. The absolute delay is
 * unknown, because the nodes' clocks differ. The baseline rises by 1 ms every 10 s, to allow for clock drift.
 */
final class TransitDelay {

    /**
     * A replicated flow's age is corrected for the replication delay, unless the delay is below this value. The data
     * path tolerates an error of up to 500 ms in the age.
     */
    static final long NEGLIGIBLE_MILLIS = 50;

    private static final long DRIFT_INTERVAL_MILLIS = 10_000;

    private boolean started;
    private long baseline;
    private long driftAppliedAt;
    private int lastSentAt;
    private long senderClock;

    /** Estimates a frame's delay from the low 32 bits of the sender's clock. All times are in milliseconds. */
    long estimate(int sentAt, long now) {
        if (!started) {
            started = true;
            lastSentAt = sentAt;
            baseline = now;
            driftAppliedAt = now;
        }
        senderClock += sentAt - lastSentAt; // the int difference is correct even if the clock has wrapped
        lastSentAt = sentAt;
        long steps = (now - driftAppliedAt) / DRIFT_INTERVAL_MILLIS;
        driftAppliedAt += steps * DRIFT_INTERVAL_MILLIS;
        baseline = Math.min(baseline + steps, now - senderClock);
        return now - senderClock - baseline;
    }
}
