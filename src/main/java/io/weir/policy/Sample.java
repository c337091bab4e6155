package io.weir.policy;

/**
 * Counts of the connections to one target since the previous sample. A connection may start in one sample and conclude
 * in a later one, because an unresponsive target is detected only at the handshake timeout.
 *
 * @param started new TCP connections
 * @param concluded connections with a known result, good or bad, plus failed health checks
 * @param errors failures, including early resets of connections that were already counted as successful
 */
public record Sample(long started, long concluded, long errors) {

    public static final Sample NONE = new Sample(0, 0, 0);

    public Sample {
        if (started < 0 || concluded < 0 || errors < 0) {
            throw new IllegalArgumentException(
                    "the counts of a sample must not be negative: " + started + ", " + concluded + ", " + errors);
        }
    }

    /**
     * Creates a sample from the increments of the data path's counters and from failed health checks.
     *
     * @param syns new connections
     * @param handshakes completed handshakes
     * @param handshakeResets handshakes answered with RST
     * @param handshakeTimeouts handshakes that timed out
     * @param earlyResets connections that the target reset within a second of the handshake
     */
    public static Sample of(
            long syns,
            long handshakes,
            long handshakeResets,
            long handshakeTimeouts,
            long earlyResets,
            long failedChecks) {
        long failed = handshakeResets + handshakeTimeouts + failedChecks;
        return new Sample(syns, handshakes + failed, failed + earlyResets);
    }

    Sample plus(Sample more) {
        return new Sample(started + more.started, concluded + more.concluded, errors + more.errors);
    }

    /** The error rate, capped at 1 because an early reset can be counted in a later sample than its handshake. */
    public double errorRate() {
        return errors == 0 ? 0 : (double) errors / Math.max(errors, concluded);
    }
}
