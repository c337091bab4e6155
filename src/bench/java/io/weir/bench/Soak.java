package io.weir.bench;

import static io.weir.bench.FailoverOptions.WEIR;

import io.weir.failover.Drill;
import io.weir.failover.Drill.Move;
import io.weir.failover.Drill.Observation;
import io.weir.failover.Outcome.Group;
import io.weir.failover.Rack;
import io.weir.failover.VrrpMonitor;
import io.weir.failover.WeirBalancer;
import io.weir.testing.BackgroundProcess;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** Runs two VRRP nodes under full CPU load. The VIP should never move, and the cause of any move is reported. */
final class Soak {

    private static final int CONNECTIONS = 100;

    /**
     * A shell script that burns CPU at the nice value $1. With autogroup scheduling, Linux divides CPU time between
     * sessions first (see sched(7)). So the script sets the nice value of its whole session.
     */
    private static final String BUSY_LOOP =
            "if [ -e /proc/self/autogroup ]; then echo \"$1\" >/proc/self/autogroup; fi; while :; do :; done";

    private final FailoverOptions options;
    private final Path logFile;

    /** @param directory the directory in which the log of all observations is written */
    Soak(FailoverOptions options, Path directory) {
        this.options = options;
        this.logFile = directory.resolve("soak-" + ProcessHandle.current().pid() + ".log");
    }

    void run(Consumer<Row> rows) {
        List<BackgroundProcess> loops = new ArrayList<>();
        try (Drill drill = new Drill(Bench.NAME, 2, WeirBalancer::new);
                VrrpMonitor monitor = new VrrpMonitor(drill, logFile)) {
            drill.startTraffic(CONNECTIONS, 1, 1);
            Observation result = drill.observe(
                    Duration.ofMinutes(options.soakMinutes()), () -> loops.addAll(startBusyLoops(drill.rack())));
            String label = options.soakMinutes() + " minutes, all processors busy: ";
            double busyPercent = monitor.initialState().busyPercent(monitor.currentState());
            double stealPercent = monitor.initialState().stealPercent(monitor.currentState());
            monitor.stop();
            String reasons = reportMoves(result, monitor);
            Failover.outageRows(label, result).stream()
                    .filter(row -> !Double.isNaN(row.median(WEIR)))
                    .map(row -> row.withNote(row.unit().equals("times") ? reasons : ""))
                    .forEach(rows);
            double stallMillis = result.outcome().of(Group.BUSY).stallQuantile(1);
            rows.accept(Row.of(label + "longest stall", "ms", WEIR, stallMillis));
            rows.accept(Row.of(label + "longest between two adverts sent", "ms", WEIR, monitor.maxSendGapMillis()));
            rows.accept(Row.of(label + "longest between two adverts heard", "ms", WEIR, monitor.maxReceiveGapMillis()));
            rows.accept(Row.of(
                    label + "real-time process late, on one processor", "ms", WEIR, monitor.maxCpuStallMillis()));
            rows.accept(Row.of(
                    label + "real-time processes late, on all at once", "ms", WEIR, monitor.maxGlobalStallMillis()));
            rows.accept(Row.of(label + "processors busy", "%", WEIR, busyPercent));
            rows.accept(Row.of(label + "processors taken by the hypervisor", "%", WEIR, stealPercent));
        } finally {
            loops.forEach(BackgroundProcess::close);
        }
    }

    /** Prints each VIP failover with the events around that time, and returns a count of the failovers by cause. */
    private String reportMoves(Observation result, VrrpMonitor monitor) {
        for (Move move : result.vipMoves()) {
            System.err.printf(
                    "weir: the VIP moved to %s at %s: %s%n",
                    move.to().role(), move.time(), monitor.cause(move.time()).description());
            monitor.logAround(move.time()).forEach(line -> System.err.println("    " + line));
        }
        System.err.println("weir: the full log is in " + logFile);
        return result.vipMoves().stream()
                .collect(
                        Collectors.groupingBy(move -> monitor.cause(move.time()).description(), Collectors.counting()))
                .entrySet()
                .stream()
                .map(cause -> cause.getValue() + " times " + cause.getKey())
                .collect(Collectors.joining("; "));
    }

    private List<BackgroundProcess> startBusyLoops(Rack rack) {
        List<BackgroundProcess> loops = new ArrayList<>();
        String nice = String.valueOf(options.nice());
        List<String> command = List.of("setsid", "nice", "-n", nice, "sh", "-c", BUSY_LOOP, "sh", nice);
        for (int i = 0; i < Runtime.getRuntime().availableProcessors(); i++) {
            loops.add(BackgroundProcess.start(rack.path(Rack.CLIENT), command));
        }
        return loops;
    }
}
