package io.weir.failover;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * A program that wakes up every 10 ms and reports when it was late. It has the highest real-time priority. A delay on
 * one processor means that the kernel kept that processor busy. A delay on all processors at once means that the
 * hypervisor paused the machine.
 */
final class SchedulingProbe {

    /** A wakeup is reported as late if its delay exceeds this many nanoseconds. */
    private static final long LATE_THRESHOLD_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private SchedulingProbe() {}

    /** Prints a line for each late wakeup: the due time (since 1970) and the delay, both in nanoseconds. */
    public static void main(String[] arguments) {
        long epochOffsetNanos = TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis()) - System.nanoTime();
        System.out.println("0 0");
        for (long due = System.nanoTime() + INTERVAL_NANOS; ; due += INTERVAL_NANOS) {
            for (long remainingNanos = due - System.nanoTime();
                    remainingNanos > 0;
                    remainingNanos = due - System.nanoTime()) {
                LockSupport.parkNanos(remainingNanos);
            }
            long delayNanos = System.nanoTime() - due;
            if (delayNanos > LATE_THRESHOLD_NANOS) {
                System.out.println(due + epochOffsetNanos + " " + delayNanos);
                due += delayNanos;
            }
        }
    }
}
