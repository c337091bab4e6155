package io.weir.flow;

import java.time.Duration;
import java.util.stream.LongStream;

/**
 * A histogram of replication lag: the time from a flow event until a peer has applied it. Quantiles cover the last 30
 * to 60 seconds. The first bucket ends at 10 µs, and each further bucket limit is 12 % higher.
 */
final class LagHistogram {

    private static final long WINDOW_NANOS = Duration.ofSeconds(30).toNanos();
    private static final double MIN_NANOS = 10_000;
    private static final double GROWTH = 1.12;
    private static final int BUCKETS = 160;

    private long[] current = new long[BUCKETS];
    private long[] previous = new long[BUCKETS];
    private long windowStart = Long.MIN_VALUE;

    void add(long lagNanos, int events, long now) {
        rotate(now);
        double steps = Math.log(Math.max(lagNanos, MIN_NANOS) / MIN_NANOS) / Math.log(GROWTH);
        current[(int) Math.min(Math.ceil(steps), BUCKETS - 1)] += events;
    }

    Duration quantile(double fraction, long now) {
        rotate(now);
        double rank = fraction
                * (LongStream.of(current).sum() + LongStream.of(previous).sum());
        long cumulative = 0;
        for (int i = 0; i < BUCKETS; i++) {
            cumulative += current[i] + previous[i];
            if (cumulative >= rank && cumulative > 0) {
                return Duration.ofNanos((long) (MIN_NANOS * Math.pow(GROWTH, i)));
            }
        }
        return Duration.ZERO;
    }

    private void rotate(long now) {
        if (windowStart == Long.MIN_VALUE || now - windowStart >= 2 * WINDOW_NANOS) {
            current = new long[BUCKETS];
            previous = new long[BUCKETS];
            windowStart = now;
        } else if (now - windowStart >= WINDOW_NANOS) {
            previous = current;
            current = new long[BUCKETS];
            windowStart += WINDOW_NANOS;
        }
    }
}
