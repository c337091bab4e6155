package io.weir.bench;

import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Measures the benchmark's time on one CPU: the calling thread's CPU time plus that of ksoftirqd. This includes packet
 * processing, which the kernel charges to the sending thread. Other threads do not affect the result.
 *
 * @param wall true to use the wall clock instead. A kernel with CONFIG_IRQ_TIME_ACCOUNTING needs this, because it does
 *     not charge packet processing to any thread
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
