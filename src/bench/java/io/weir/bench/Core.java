package io.weir.bench;

import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * One processor and the time it spends on our work. This includes the calling thread, to which the kernel charges the packets it
 * sends, and the processor's ksoftirqd, which takes over at a high load. Other threads are not counted, so their load does not change the result.
 *
 * @param wall whether only the wall clock can be used, because a kernel with CONFIG_IRQ_TIME_ACCOUNTING does not charge packets
 *     to threads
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

    /** Pins the calling platform thread to this processor. The kernel then also processes its packets there. */
    void pin() throws IOException {
        String thread = Path.of("/proc/thread-self").toRealPath().getFileName().toString();
        Run.command("taskset", "-cp", Integer.toString(number), thread);
    }

    /** The time spent so far, in nanoseconds. Only differences have a meaning. */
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
