package io.weir.failover;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * A program that wakes up every 10 ms and reports when it was late. It has the highest real-time priority. A delay on
 * one processor means that the kernel kept that processor busy. A delay on all processors at once means that the
 * hypervisor paused the machine.
 */
final class Metronome {

    /** A wakeup is reported as late if its delay exceeds this many nanoseconds. */
    private static final long LATE = TimeUnit.MILLISECONDS.toNanos(5);

    private static final long BEAT = TimeUnit.MILLISECONDS.toNanos(10);

    private Metronome() {}

    /** Prints a line for each late wakeup: the due time (since 1970) and the delay, both in nanoseconds. */
    public static void main(String[] arguments) {
        long toEpoch = TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis()) - System.nanoTime();
        System.out.println("0 0");
        for (long due = System.nanoTime() + BEAT; ; due += BEAT) {
            for (long rest = due - System.nanoTime(); rest > 0; rest = due - System.nanoTime()) {
                LockSupport.parkNanos(rest);
            }
            long late = System.nanoTime() - due;
            if (late > LATE) {
                System.out.println(due + toEpoch + " " + late);
                due += late;
            }
        }
    }
}
