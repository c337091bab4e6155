package io.weir.flow;

/**
 * Estimates how much longer a peer's frame took to arrive than the fastest frame so far (the baseline). The absolute
 * transit time is unknown, because the nodes' clocks differ. The baseline rises by 1 ms every 10 s, to allow for clock
 * drift.
 */
final class TransitDelay {

    /**
     * A network delay below this value is too small to be worth adding to a replicated flow's age. The data path needs
     * that age to be accurate only to 500 ms.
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
