package io.weir.bench;

import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Measures the CPU time that a benchmark uses on one core. The kernel charges packet processing to the sending thread
 * or to ksoftirqd, so this class adds up the CPU time of these two threads.
 *
 * @param wall true to measure wall-clock time instead. This is needed on a kernel with CONFIG_IRQ_TIME_ACCOUNTING,
 *     which leaves packet processing out of a thread's CPU time
 */
record Core(int number, Path softirqs, boolean wall) {

    static Core of(int number) {
        String process = Run.shell("pgrep -x ksoftirqd/" + number).strip();
        boolean apart = Run.status(
                        "sh",
                        "-c",
                        "(zcat /proc/config.gz || cat /boot/config-$(uname -r)) 2>/dev/null"
                                + " | grep -q '^CONFIG_IRQ_TIME_ACCOUNTING=y'")
                == 0;
        return new Core(number, Path.of("/proc", process, "schedstat"), apart);
    }

    /** Pins the calling platform thread to this CPU. The kernel then processes the thread's packets there too. */
    void pin() throws IOException {
        String thread = Path.of("/proc/thread-self").toRealPath().getFileName().toString();
        Run.command("taskset", "-cp", Integer.toString(number), thread);
    }

    /** Returns a running total of CPU time in nanoseconds. Subtract two readings to measure an interval. */
    long spent() {
        if (wall) {
            return System.nanoTime();
        }
        try {
            long carried = Long.parseLong(Files.readString(softirqs).split(" ")[0]);
            return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() + carried;
        } catch (IOException unreadable) {
            throw new UncheckedIOException(unreadable);
        }
    }
}
