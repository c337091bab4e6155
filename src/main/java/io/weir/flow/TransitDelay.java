package io.weir.flow;

/**
 * Estimates a frame's network delay. The offset of the sender's clock is unknown, so the delay is measured relative to
 * the fastest frame so far. To allow for clock drift, that baseline rises by 1/10,000 of the elapsed time.
 */
final class TransitDelay {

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
