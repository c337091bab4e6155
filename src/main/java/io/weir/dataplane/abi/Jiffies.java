package io.weir.dataplane.abi;

import java.time.Duration;

/**
 * The kernel's tick rate (HZ). The kernel does not report it, so {@link #calibrate} measures it. The measurement relies
 * on the jiffies counter's known value at boot, INITIAL_JIFFIES in linux/jiffies.h.
 *
 * @param hz jiffies per second
 */
public record Jiffies(int hz) {

    public static final Jiffies FASTEST = new Jiffies(1000);

    private static final int[] HZ_VALUES = {100, 250, 300, 1000};
    private static final long BEFORE_BOOT_SECONDS = 300;
    private static final long NANOS_PER_SEC = 1_000_000_000L;
    private static final long MILLIS_PER_SEC = 1000;
    private static final long MASK_32 = 0xffffffffL;

    /** Finds HZ by comparing jiffies with the monotonic clock, read at the same moment. */
    public static Jiffies calibrate(long jiffies, long nanos) {
        int bestHz = HZ_VALUES[0];
        long minErrorMs = Long.MAX_VALUE;
        for (int hz : HZ_VALUES) {
            long actual = jiffies + BEFORE_BOOT_SECONDS * hz & MASK_32;
            long expected = (nanos / NANOS_PER_SEC * hz + nanos % NANOS_PER_SEC * hz / NANOS_PER_SEC) & MASK_32;
            // The counter wraps after 49 days at 1000 Hz, so compare modulo 2^32.
            long errorMs = Math.abs((int) (actual - expected)) * MILLIS_PER_SEC / hz;
            if (errorMs < minErrorMs) {
                minErrorMs = errorMs;
                bestHz = hz;
            }
        }
        return new Jiffies(bestHz);
    }

    public long of(Duration duration) {
        return ofMillis(duration.toMillis());
    }

    public long ofMillis(long millis) {
        return Math.clamp(divide(millis * hz, MILLIS_PER_SEC), 1, Integer.MAX_VALUE);
    }

    public Duration duration(long jiffies) {
        return Duration.ofMillis(millis(jiffies));
    }

    public long millis(long jiffies) {
        return divide(jiffies * MILLIS_PER_SEC, hz);
    }

    /**
     * Divides in floating point, because the C1 JIT compiler calls a slow function to divide longs. The result is exact
     * for values below 2^53.
     */
    private static long divide(long dividend, double divisor) {
        return (long) (dividend / divisor);
    }

    public long plusNanos(long jiffies, long nanos) {
        return jiffies + nanos / NANOS_PER_SEC * hz + nanos % NANOS_PER_SEC * hz / NANOS_PER_SEC & MASK_32;
    }

    /**
     * Returns the jiffies since a timestamp, or 0 if the timestamp is in the future. That happens if a packet updates
     * the timestamp after the caller has read the clock.
     */
    public static int elapsed(long timestamp, long now) {
        return Math.max(0, (int) (now - timestamp));
    }

    public Duration since(long timestamp, long now) {
        return duration(elapsed(timestamp, now));
    }
}
