package io.weir.policy;

/**
 * A target's connection counts for one sampling interval. A connection can start in one interval and fail in a later
 * one, for example when its SYN times out.
 *
 * @param started new TCP connections
 * @param concluded successful handshakes + failed handshakes + failed health checks
 * @param errors failed handshakes + failed health checks + resets just after a handshake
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
     * @param handshakeResets handshakes answered with RST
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

    /**
     * Returns {@code errors / concluded}, capped at 1. Errors can outnumber handshakes, because a connection's reset
     * can fall into a later sample than its handshake.
     */
    public double errorRate() {
        return errors == 0 ? 0 : (double) errors / Math.max(errors, concluded);
    }
}
