package io.weir.flow;

/**
 * Estimates a frame's network delay. The offset between the sender's clock and ours is unknown, so the delay is
 * measured relative to the fastest frame so far. That baseline rises by 1 ms every 10 s, to allow for clock drift.
 */
final class TransitDelay {

    /**
     * Normally, the time that a flow spent in replication is added to the flow's age. That needs a copy of the flow
     * record, so a delay below this value may be ignored. This is safe, because the data path compares ages with a
     * tolerance of 500 ms.
     */
    static final long NEGLIGIBLE_MILLIS = 50;

    private static final long CREEP = 10_000;

    private boolean begun;
    private long fastest;
    private long crept;
    private int lastSent;
    private long sender;

    /**
     * Returns a frame's estimated delay. All times are in milliseconds.
     *
     * @param sent the low 32 bits of the sender's clock when it sent the frame
     */
    long of(int sent, long now) {
        if (!begun) {
            begun = true;
            lastSent = sent;
            fastest = now;
            crept = now;
        }
        sender += sent - lastSent; // the int difference is correct even if the clock has wrapped
        lastSent = sent;
        long steps = (now - crept) / CREEP;
        crept += steps * CREEP;
        fastest = Math.min(fastest + steps, now - sender);
        return now - sender - fastest;
    }
}
