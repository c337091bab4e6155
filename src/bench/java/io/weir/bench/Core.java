package io.weir.bench;

import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Measures CPU time on one core: the calling thread plus ksoftirqd.
 *
 * @param usesWallClock true to use elapsed time instead, for kernels that leave interrupt handling out of a thread's
 *     CPU time
 */
record Core(int number, Path softirqSchedstat, boolean usesWallClock) {

    static Core of(int number) {
        String pid = Run.shell("pgrep -x ksoftirqd/" + number).strip();
        boolean hasIrqAccounting = Run.status(
                        "sh",
                        "-c",
                        "(zcat /proc/config.gz || cat /boot/config-$(uname -r)) 2>/dev/null"
                                + " | grep -q '^CONFIG_IRQ_TIME_ACCOUNTING=y'")
                == 0;
        return new Core(number, Path.of("/proc", pid, "schedstat"), hasIrqAccounting);
    }

    /** Pins the calling platform thread to this CPU. The kernel then processes the thread's packets there too. */
    void pin() throws IOException {
        String threadId =
                Path.of("/proc/thread-self").toRealPath().getFileName().toString();
        Run.command("taskset", "-cp", Integer.toString(number), threadId);
    }

    /** Returns a running total of CPU time in nanoseconds. Subtract two readings to measure an interval. */
    long cpuNanos() {
        if (usesWallClock) {
            return System.nanoTime();
        }
        try {
            long softirqNanos =
                    Long.parseLong(Files.readString(softirqSchedstat).split(" ")[0]);
            return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() + softirqNanos;
        } catch (IOException unreadable) {
            throw new UncheckedIOException(unreadable);
        }
    }
}
