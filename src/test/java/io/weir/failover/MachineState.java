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
 * @param idleTicks the ticks in which the CPUs were idle
 * @param stealTicks the ticks that the hypervisor gave to other machines
 * @param softirqWaitNanos how long the ksoftirqd threads were runnable but did not run, in nanoseconds
 */
public record MachineState(String load, long ticks, long idleTicks, long stealTicks, long softirqWaitNanos) {

    /** Reads the current counters. {@code threads} lists the schedstat files of the ksoftirqd threads. */
    static MachineState now(List<Path> threads) {
        try {
            String[] fields =
                    Files.readAllLines(Path.of("/proc/stat")).getFirst().split(" +");
            long totalTicks = 0;
            for (int i = 1; i <= 8; i++) { // sums the CPU time columns of /proc/stat, from "user" to "steal"
                totalTicks += Long.parseLong(fields[i]);
            }
            long softirqWaitNanos = 0;
            for (Path thread : threads) {
                softirqWaitNanos += Long.parseLong(Files.readString(thread).split(" ")[1]);
            }
            String load = Files.readString(Path.of("/proc/loadavg")).split(" ")[0];
            long idleTicks = Long.parseLong(fields[4]) + Long.parseLong(fields[5]);
            return new MachineState(load, totalTicks, idleTicks, Long.parseLong(fields[8]), softirqWaitNanos);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Returns the percentage of time that the CPUs were busy between this snapshot and a later one. */
    public double busyPercent(MachineState later) {
        return 100 - percent(idleTicks, later.idleTicks, later);
    }

    /** Returns the percentage of CPU steal time between this snapshot and a later one. */
    public double stealPercent(MachineState later) {
        return percent(stealTicks, later.stealTicks, later);
    }

    private double percent(long from, long to, MachineState later) {
        return 100.0 * (to - from) / Math.max(1, later.ticks - ticks);
    }

    /** Returns a one-line summary of the CPU load between this snapshot and a later one. */
    String summary(MachineState later) {
        return String.format(
                "machine: load %s, busy %.0f %%, steal %.0f %%, ksoftirqd waited %d ms",
                later.load,
                busyPercent(later),
                stealPercent(later),
                Duration.ofNanos(later.softirqWaitNanos - softirqWaitNanos).toMillis());
    }
}
