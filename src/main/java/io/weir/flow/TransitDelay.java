package io.weir.flow;

/**
 * Estimates how much longer a frame took to arrive than the fastest frame so far. The absolute delay is unknown,
 * because the nodes' clocks differ. To allow for clock drift, the fastest time is raised by 1 ms every 10 s.
 */
final class TransitDelay {

    /**
     * A replicated flow's age is corrected only for delays of at least this length, because each correction allocates a
     * new record. The data path tolerates an error of 500 ms.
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
