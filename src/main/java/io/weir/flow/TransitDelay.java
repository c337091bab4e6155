package io.weir.flow;

/**
 * Estimates a frame's network delay relative to a baseline: the lowest delay seen so far. The absolute delay is
 * unknown, because the nodes' clocks differ. The baseline rises by 1 ms every 10 s, to allow for clock drift.
 */
final class TransitDelay {

    /**
     * Shorter network delays are not added to a replicated flow's age, which saves an allocation. The resulting error
     * is far below the 500 ms that the data path tolerates.
     */
    static final long NEGLIGIBLE_MILLIS = 50;

    private static final long DRIFT_INTERVAL_MILLIS = 10_000;

    private boolean begun;
    private long fastest;
    private long driftAppliedAt;
    private int lastSent;
    private long senderClock;

    /** Estimates a frame's delay from the low 32 bits of the sender's clock. All times are in milliseconds. */
    long of(int sent, long now) {
        if (!begun) {
            begun = true;
            lastSent = sent;
            fastest = now;
            driftAppliedAt = now;
        }
        senderClock += sent - lastSent; // the int difference is correct even if the clock has wrapped
        lastSent = sent;
        long steps = (now - driftAppliedAt) / DRIFT_INTERVAL_MILLIS;
        driftAppliedAt += steps * DRIFT_INTERVAL_MILLIS;
        fastest = Math.min(fastest + steps, now - senderClock);
        return now - senderClock - fastest;
    }
}
