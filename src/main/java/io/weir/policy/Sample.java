package io.weir.policy;

/**
 * How many connection attempts started, finished and failed during one interval. A failed health check counts as a
 * finished attempt with an error.
 *
 * <p>An attempt can start in one interval and fail in a later one, for example when its SYN times out.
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
     * Creates a sample from the event counts of one interval.
     *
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

    Sample plus(Sample other) {
        return new Sample(started + other.started, concluded + other.concluded, errors + other.errors);
    }

    /** Returns the error rate, from 0 to 1. */
    public double errorRate() {
        return errors == 0 ? 0 : (double) errors / Math.max(errors, concluded);
    }
}
