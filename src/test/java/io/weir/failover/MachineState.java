package io.weir.failover;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * A snapshot of the kernel's CPU load counters.
 *
 * @param load the one-minute load average from /proc/loadavg
 * @param ticks the total ticks of all CPUs
 * @param idle the ticks in which the CPUs were idle
 * @param steal the ticks that the hypervisor gave to other machines
 * @param waited how long the ksoftirqd threads were runnable but did not run, in nanoseconds
 */
public record MachineState(String load, long ticks, long idle, long steal, long waited) {

    /** Reads the current counters. {@code threads} lists the schedstat files of the ksoftirqd threads. */
    static MachineState now(List<Path> threads) {
        try {
            String[] fields =
                    Files.readAllLines(Path.of("/proc/stat")).getFirst().split(" +");
            long all = 0;
            for (int i = 1; i <= 8; i++) { // sums the CPU time columns of /proc/stat, from "user" to "steal"
                all += Long.parseLong(fields[i]);
            }
            long waited = 0;
            for (Path thread : threads) {
                waited += Long.parseLong(Files.readString(thread).split(" ")[1]);
            }
            String load = Files.readString(Path.of("/proc/loadavg")).split(" ")[0];
            long idle = Long.parseLong(fields[4]) + Long.parseLong(fields[5]);
            return new MachineState(load, all, idle, Long.parseLong(fields[8]), waited);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Returns the percentage of time that the CPUs were busy between this snapshot and a later one. */
    public double busy(MachineState later) {
        return 100 - share(idle, later.idle, later);
    }

    /** Returns the percentage of CPU steal time between this snapshot and a later one. */
    public double stolen(MachineState later) {
        return share(steal, later.steal, later);
    }

    private double share(long from, long to, MachineState later) {
        return 100.0 * (to - from) / Math.max(1, later.ticks - ticks);
    }

    /** Returns a one-line summary of the CPU load between this snapshot and a later one. */
    String words(MachineState later) {
        return String.format(
                "machine: load %s, busy %.0f %%, steal %.0f %%, ksoftirqd waited %d ms",
                later.load,
                busy(later),
                stolen(later),
                Duration.ofNanos(later.waited - waited).toMillis());
    }
}
