package io.weir.bench;

import static io.weir.bench.SniContenders.DIRECT;
import static io.weir.bench.SniContenders.HAPROXY;

import io.weir.bench.SniContenders.Contender;
import io.weir.bench.SniContenders.Hook;
import io.weir.bench.TlsEndpoints.Kind;
import io.weir.bench.TlsEndpoints.Result;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.ToDoubleFunction;

/** Measures SNI routing: the rate, CPU time and latency of TLS handshakes, and the throughput of one TCP stream. */
final class Sni implements Part {

    private static final int CONNECTIONS = 64;

    /**
     * This benchmark runs five times the usual number of rounds. A handshake takes so little CPU time that noise on a
     * shared machine would otherwise dominate the result.
     */
    private static final int ROUNDS_FACTOR = 5;

    @Override
    public String name() {
        return "sni";
    }

    @Override
    public String description() {
        return "A minimal client (" + CONNECTIONS
                + " handshakes at a time; one for latency) and server, through each contender in turn."
                + " 'plain': a proxy without SNI routes. 'recorded flights' is not TLS: the ends only exchange the bytes of a"
                + " handshake. CPU: of the whole machine, which must be idle otherwise.";
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("nginx", "haproxy", "openssl", "ethtool", "ss");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        List<AutoCloseable> resources = new ArrayList<>();
        try {
            Path directory = Files.createTempDirectory(Leftovers.ownName(Bench.NAME) + "-sni");
            resources.add(() -> Http.deleteRecursively(directory));
            Site site = new Site();
            resources.add(site);
            TlsEndpoints endpoints = new TlsEndpoints(site, directory);
            List<Contender> contenders = new SniContenders(site, directory, resources::add).all();
            measureHandshakes(endpoints, contenders, effort, rows);
            measureLatency(endpoints, contenders, effort, rows);
            measureThroughput(site, endpoints, contenders, effort, rows);
        } finally {
            for (AutoCloseable resource : resources.reversed()) {
                resource.close();
            }
        }
    }

    /** The results of all rounds for each load balancer. */
    private record Rounds(Map<String, List<Result>> results) {

        static Rounds measure(
                TlsEndpoints endpoints,
                Kind kind,
                List<Contender> contenders,
                int connections,
                int rounds,
                int millis) {
            Map<String, List<Result>> results = new LinkedHashMap<>();
            try (BackgroundProcess _ = endpoints.startServer(kind)) {
                for (int round = 0; round < rounds; round++) {
                    for (Contender contender : contenders) {
                        results.computeIfAbsent(contender.name(), _ -> new ArrayList<>())
                                .add(endpoints.runClient(kind, contender, connections, millis));
                    }
                }
            }
            return new Rounds(results);
        }

        Row row(String name, String unit, ToDoubleFunction<Result> metric) {
            Map<String, Samples> values = new LinkedHashMap<>();
            List<String> notes = new ArrayList<>();
            results.forEach((contender, runs) -> {
                values.put(
                        contender, new Samples(runs.stream().mapToDouble(metric).toArray()));
                long broken = runs.stream().mapToLong(Result::broken).sum();
                if (broken > 0) {
                    notes.add(broken + " connections failed via " + contender);
                }
            });
            return Row.of(name, unit, values).withNote(String.join("; ", notes));
        }
    }

    private static void measureHandshakes(
            TlsEndpoints endpoints, List<Contender> contenders, Effort effort, Consumer<Row> rows) {
        Map<Kind, Row> costs = new EnumMap<>(Kind.class);
        for (Kind kind : List.of(Kind.FULL, Kind.RESUMED, Kind.RECORDED)) {
            Rounds rounds = Rounds.measure(
                    endpoints,
                    kind,
                    contenders,
                    CONNECTIONS,
                    ROUNDS_FACTOR * effort.trafficRounds(),
                    400 * effort.loadSeconds());
            Row rate = rounds.row(kind.label, "handshakes a second", Result::perSecond);
            for (Hook hook : Hook.values()) {
                rate = rate.withGoal(Goal.atLeast(hook + " SNI / HAProxy", rate.ratio(hook.sniColumn(), HAPROXY), 1.5));
            }
            rows.accept(rate.withNote("direct / HAProxy " + Numbers.format(rate.ratio(DIRECT, HAPROXY))));
            costs.put(kind, rounds.row("CPU, " + kind.label, "µs a handshake", Result::cpuMicros));
        }
        costs.values().forEach(rows);
        costs.forEach((kind, cost) -> rows.accept(addedCpuRow(kind, cost)));
    }

    private static Row addedCpuRow(Kind kind, Row cost) {
        Map<String, Samples> values = new LinkedHashMap<>();
        cost.values().keySet().forEach(contender -> values.put(contender, difference(cost, contender, DIRECT)));
        Row added = Row.of("CPU added, " + kind.label, cost.unit(), values);
        for (Hook hook : Hook.values()) {
            double weir = added.median(hook.sniColumn());
            double haproxy = added.median(HAPROXY);
            // Check the goal only if both CPU overheads are positive. Measurement noise can make one negative, and the
            // ratio is then meaningless.
            added = weir > 0 && haproxy > 0
                    ? added.withGoal(Goal.atMost(hook + " SNI / HAProxy", weir / haproxy, 0.4))
                    : added.withNote(hook + ": too noisy to judge");
        }
        return added;
    }

    private static Samples difference(Row row, String contender, String other) {
        return row.of(contender).combine(row.of(other), (measured, baseline) -> measured - baseline);
    }

    private static void measureLatency(
            TlsEndpoints endpoints, List<Contender> contenders, Effort effort, Consumer<Row> rows) {
        Rounds rounds =
                Rounds.measure(endpoints, Kind.FULL, contenders, 1, effort.trafficRounds(), 400 * effort.loadSeconds());
        Row median = rounds.row("one at a time, " + Kind.FULL.label + ", p50", "ms", Result::medianMillis);
        for (Hook hook : Hook.values()) {
            median = median.withGoal(
                    Goal.atMost(hook + " SNI / plain", median.ratio(hook.sniColumn(), hook.plainColumn()), 1.4));
        }
        rows.accept(median);
        rows.accept(rounds.row("one at a time, " + Kind.FULL.label + ", p99", "ms", Result::slowMillis));
    }

    /**
     * Measures TCP throughput twice: first without NIC offloads, then with them. Offloads produce packets with
     * unfinished checksums, which XDP cannot handle. So the second run leaves out the XDP load balancers.
     */
    private static void measureThroughput(
            Site site, TlsEndpoints endpoints, List<Contender> contenders, Effort effort, Consumer<Row> rows) {
        rows.accept(throughputRow(endpoints, contenders, effort, "offloads off"));
        List<Contender> offloadCapable = contenders.stream()
                .filter(contender ->
                        !List.of(Hook.XDP.plainColumn(), Hook.XDP.sniColumn()).contains(contender.name()))
                .toList();
        offloadCapable.forEach(contender -> site.setOffloads(contender.lane(), true));
        rows.accept(throughputRow(endpoints, offloadCapable, effort, "offloads on"));
    }

    private static Row throughputRow(TlsEndpoints endpoints, List<Contender> contenders, Effort effort, String label) {
        return Rounds.measure(endpoints, Kind.BULK, contenders, 1, effort.bulkRounds(), 600 * effort.loadSeconds())
                .row(Kind.BULK.label + ", " + label, "Gb/s", Result::gigabits);
    }
}
