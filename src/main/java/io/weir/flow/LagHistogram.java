package io.weir.flow;

import java.time.Duration;
import java.util.stream.LongStream;

/**
 * A histogram of replication lag: the time from a flow event until a peer has applied it. Quantiles cover the last 30
 * to 60 seconds. The first bucket ends at 10 µs, and each further bucket limit is 12 % higher.
 */
final class LagHistogram {

    private static final long WINDOW_NANOS = Duration.ofSeconds(30).toNanos();
    private static final double FIRST = 10_000;
    private static final double STEP = 1.12;
    private static final int STEPS = 160;

    private long[] current = new long[STEPS];
    private long[] previous = new long[STEPS];
    private long since = Long.MIN_VALUE;

    void add(long lagNanos, int events, long now) {
        rotate(now);
        double steps = Math.log(Math.max(lagNanos, FIRST) / FIRST) / Math.log(STEP);
        current[(int) Math.min(Math.ceil(steps), STEPS - 1)] += events;
    }

    Duration quantile(double share, long now) {
        rotate(now);
        double wanted =
                share * (LongStream.of(current).sum() + LongStream.of(previous).sum());
        long passed = 0;
        for (int i = 0; i < STEPS; i++) {
            passed += current[i] + previous[i];
            if (passed >= wanted && passed > 0) {
                return Duration.ofNanos((long) (FIRST * Math.pow(STEP, i)));
            }
        }
        return Duration.ZERO;
    }

    private void rotate(long now) {
        if (since == Long.MIN_VALUE || now - since >= 2 * WINDOW_NANOS) {
            current = new long[STEPS];
            previous = new long[STEPS];
            since = now;
        } else if (now - since >= WINDOW_NANOS) {
            previous = current;
            current = new long[STEPS];
            since += WINDOW_NANOS;
        }
    }
}
