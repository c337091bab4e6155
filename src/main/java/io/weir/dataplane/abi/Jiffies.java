package io.weir.dataplane.abi;

import java.time.Duration;

/**
 * The kernel's tick rate (HZ), which the kernel does not expose. It is derived by comparing jiffies with the monotonic
 * clock. One sample is enough, because jiffies starts at a known value at boot (INITIAL_JIFFIES in linux/jiffies.h).
 *
 * @param hz the number of jiffies per second
 */
public record Jiffies(int hz) {

    public static final Jiffies FASTEST = new Jiffies(1000);

    private static final int[] POSSIBLE = {100, 250, 300, 1000};
    private static final long BEFORE_BOOT_SECONDS = 300;
    private static final long NANOS = 1_000_000_000L;
    private static final long MILLIS = 1000;
    private static final long WORD = 0xffffffffL;

    /** Derives the kernel's HZ from two simultaneous readings: jiffies (low 32 bits) and the monotonic clock. */
    public static Jiffies at(long jiffies, long nanos) {
        int best = POSSIBLE[0];
        long least = Long.MAX_VALUE;
        for (int hz : POSSIBLE) {
            long counted = jiffies + BEFORE_BOOT_SECONDS * hz & WORD;
            long expected = (nanos / NANOS * hz + nanos % NANOS * hz / NANOS) & WORD;
            // The counter wraps after 49 days at 1000 Hz, so compare modulo 2^32.
            long distance = Math.abs((int) (counted - expected)) * MILLIS / hz;
            if (distance < least) {
                least = distance;
                best = hz;
            }
        }
        return new Jiffies(best);
    }

    public long of(Duration duration) {
        return ofMillis(duration.toMillis());
    }

    public long ofMillis(long millis) {
        return Math.clamp(divide(millis * hz, MILLIS), 1, Integer.MAX_VALUE);
    }

    public Duration duration(long jiffies) {
        return Duration.ofMillis(millis(jiffies));
    }

    public long millis(long jiffies) {
        return divide(jiffies * MILLIS, hz);
    }

    /**
     * Divides in floating point, because the C1 JIT compiler calls a slow function to divide longs. The result is exact
     * for values below 2^53.
     */
    private static long divide(long dividend, double divisor) {
        return (long) (dividend / divisor);
    }

    public long later(long jiffies, long nanos) {
        return jiffies + nanos / NANOS * hz + nanos % NANOS * hz / NANOS & WORD;
    }

    /**
     * Returns the jiffies since a timestamp, or 0 if the timestamp is in the future. That happens if a packet updates
     * the timestamp after the caller has read the clock.
     */
    public static int elapsed(long then, long now) {
        return Math.max(0, (int) (now - then));
    }

    public Duration since(long then, long now) {
        return duration(elapsed(then, now));
    }
}
