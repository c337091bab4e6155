package io.weir.dataplane.abi;

import java.time.Duration;

/**
 * The kernel's clock for BPF programs. The kernel does not show its tick rate, but it follows from one reading of jiffies and the
 * monotonic clock: jiffies64 starts at {@code (u32) (-300 * HZ)} when the monotonic clock is zero (INITIAL_JIFFIES in
 * linux/jiffies.h).
 *
 * @param hz jiffies in a second
 */
public record Jiffies(int hz) {

    public static final Jiffies FASTEST = new Jiffies(1000);

    private static final int[] POSSIBLE = {100, 250, 300, 1000};
    private static final long BEFORE_BOOT_SECONDS = 300;
    private static final long NANOS = 1_000_000_000L;
    private static final long MILLIS = 1000;
    private static final long WORD = 0xffffffffL;

    /**
     * @param jiffies low 32 bits, read at the same moment as
     * @param nanos of the monotonic clock
     */
    public static Jiffies at(long jiffies, long nanos) {
        int best = POSSIBLE[0];
        long least = Long.MAX_VALUE;
        for (int hz : POSSIBLE) {
            long counted = jiffies + BEFORE_BOOT_SECONDS * hz & WORD;
            long expected = (nanos / NANOS * hz + nanos % NANOS * hz / NANOS) & WORD;
            // The counter wraps after 49 days at 1000 Hz, so the distance does too.
            long distance = Math.abs((int) (counted - expected)) * MILLIS / hz;
            if (distance < least) {
                least = distance;
                best = hz;
            }
        }
        return new Jiffies(best);
    }

    public long of(Duration duration) {
        return Math.clamp(duration.toMillis() * hz / MILLIS, 1, Integer.MAX_VALUE);
    }

    public Duration duration(long jiffies) {
        return Duration.ofMillis(jiffies * MILLIS / hz);
    }

    /** A reading after so much more time. */
    public long later(long jiffies, long nanos) {
        return jiffies + nanos / NANOS * hz + nanos % NANOS * hz / NANOS & WORD;
    }

    /**
     * Jiffies from one moment to another. 0 if the earlier one is the later: a record may be written after the clock was
     * read.
     */
    public static int elapsed(long then, long now) {
        return Math.max(0, (int) (now - then));
    }

    /** The time from a moment that a record has. */
    public Duration since(long then, long now) {
        return duration(elapsed(then, now));
    }

    /** The time between two readings. */
    Duration between(long earlier, long later) {
        return duration(later - earlier & WORD);
    }
}
