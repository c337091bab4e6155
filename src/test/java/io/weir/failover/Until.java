package io.weir.failover;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** Waits for a condition. */
final class Until {

    private static final long POLL_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    private static final long LONGEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private Until() {}

    /** Whether the condition became true in time. */
    static boolean within(Duration timeout, BooleanSupplier condition) {
        long deadline = System.nanoTime() + timeout.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() > deadline) {
                return false;
            }
            LockSupport.parkNanos(POLL_INTERVAL_NANOS);
        }
        return true;
    }

    /** Like {@link #within}, but polls less and less often. Use it for costly checks, such as running a process. */
    static boolean withBackoff(Duration timeout, BooleanSupplier condition) {
        long start = System.nanoTime();
        while (!condition.getAsBoolean()) {
            long elapsedNanos = System.nanoTime() - start;
            if (elapsedNanos > timeout.toNanos()) {
                return false;
            }
            LockSupport.parkNanos(Math.clamp(elapsedNanos / 4, POLL_INTERVAL_NANOS, LONGEST_PAUSE_NANOS));
        }
        return true;
    }
}
