package io.weir.flow;

/**
 * Estimates how late a frame arrived. The sender's clock has an unknown offset, so the delay is measured against the
 * fastest frame so far. To allow for clock drift, that baseline is raised by 1/10,000 of the elapsed time.
 */
final class TransitDelay {

    private static final long CREEP = 10_000;

    private boolean begun;
    private long fastest;
    private long crept;
    private int lastSent;
    private long sender;

    /**
     * @param sent low 32 bits of the sender's clock, in milliseconds
     * @param now this node's clock, in milliseconds
     * @return delay in milliseconds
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
