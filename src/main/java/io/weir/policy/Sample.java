package io.weir.policy;

/**
 * Counts of the connections to one target since the previous sample. A connection's start and result can fall into
 * different samples: for example, an unanswered SYN counts as a failure only after the handshake timeout.
 *
 * @param started new TCP connections
 * @param concluded handshakes that succeeded or failed, plus failed health checks
 * @param errors failed handshakes and health checks, plus connections that were reset just after the handshake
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

    Sample plus(Sample more) {
        return new Sample(started + more.started, concluded + more.concluded, errors + more.errors);
    }

    /**
     * Returns {@code errors / concluded}, capped at 1. Errors can outnumber handshakes, because a connection's reset
     * can fall into a later sample than its handshake.
     */
    public double errorRate() {
        return errors == 0 ? 0 : (double) errors / Math.max(errors, concluded);
    }
}
