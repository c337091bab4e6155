package io.weir.bench;

import static io.weir.bench.SniContenders.DIRECT;
import static io.weir.bench.SniContenders.HAPROXY;

import io.weir.bench.SniContenders.Contender;
import io.weir.bench.SniContenders.Hook;
import io.weir.bench.TlsEnds.Kind;
import io.weir.bench.TlsEnds.Result;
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
    public String method() {
        return "A minimal client (" + CONNECTIONS
                + " handshakes at a time; one for latency) and server, through each contender in turn."
                + " 'plain': a proxy without SNI routes. 'recorded flights' is not TLS: the ends only exchange the bytes of a"
                + " handshake. CPU: of the whole machine, which must be idle otherwise.";
    }

    @Override
    public List<String> commands() {
        return List.of("nginx", "haproxy", "openssl", "ethtool", "ss");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        List<AutoCloseable> open = new ArrayList<>();
        try {
            Path files = Files.createTempDirectory(Leftovers.ownName(Bench.NAME) + "-sni");
            open.add(() -> Http.delete(files));
            Site site = new Site();
            open.add(site);
            TlsEnds ends = new TlsEnds(site, files);
            List<Contender> contenders = new SniContenders(site, files, open::add).all();
            handshakes(ends, contenders, effort, rows);
            latency(ends, contenders, effort, rows);
            bulk(site, ends, contenders, effort, rows);
        } finally {
            for (AutoCloseable one : open.reversed()) {
                one.close();
            }
        }
    }

    /** The results of all rounds for each load balancer. */
    private record Rounds(Map<String, List<Result>> results) {

        static Rounds take(
                TlsEnds ends, Kind kind, List<Contender> contenders, int connections, int rounds, int millis) {
            Map<String, List<Result>> results = new LinkedHashMap<>();
            try (BackgroundProcess _ = ends.serve(kind)) {
                for (int round = 0; round < rounds; round++) {
                    for (Contender contender : contenders) {
                        results.computeIfAbsent(contender.name(), _ -> new ArrayList<>())
                                .add(ends.call(kind, contender, connections, millis));
                    }
                }
            }
            return new Rounds(results);
        }

        Row row(String name, String unit, ToDoubleFunction<Result> figure) {
            Map<String, Samples> values = new LinkedHashMap<>();
            List<String> notes = new ArrayList<>();
            results.forEach((contender, all) -> {
                values.put(
                        contender, new Samples(all.stream().mapToDouble(figure).toArray()));
                long broken = all.stream().mapToLong(Result::broken).sum();
                if (broken > 0) {
                    notes.add(broken + " connections failed via " + contender);
                }
            });
            return Row.of(name, unit, values).noting(String.join("; ", notes));
        }
    }

    private static void handshakes(TlsEnds ends, List<Contender> contenders, Effort effort, Consumer<Row> rows) {
        Map<Kind, Row> costs = new EnumMap<>(Kind.class);
        for (Kind kind : List.of(Kind.FULL, Kind.RESUMED, Kind.RECORDED)) {
            Rounds rounds = Rounds.take(
                    ends,
                    kind,
                    contenders,
                    CONNECTIONS,
                    ROUNDS_FACTOR * effort.trafficRounds(),
                    400 * effort.loadSeconds());
            Row rate = rounds.row(kind.text, "handshakes a second", Result::perSecond);
            for (Hook hook : Hook.values()) {
                rate = rate.with(Goal.atLeast(hook + " SNI / HAProxy", rate.ratio(hook.byName(), HAPROXY), 1.5));
            }
            rows.accept(rate.noting("direct / HAProxy " + Numbers.text(rate.ratio(DIRECT, HAPROXY))));
            costs.put(kind, rounds.row("CPU, " + kind.text, "µs a handshake", Result::cpuMicros));
        }
        costs.values().forEach(rows);
        costs.forEach((kind, cost) -> rows.accept(added(kind, cost)));
    }

    private static Row added(Kind kind, Row cost) {
        Map<String, Samples> values = new LinkedHashMap<>();
        cost.values().keySet().forEach(contender -> values.put(contender, excess(cost, contender, DIRECT)));
        Row added = Row.of("CPU added, " + kind.text, cost.unit(), values);
        for (Hook hook : Hook.values()) {
            double weir = added.median(hook.byName());
            double haproxy = added.median(HAPROXY);
            // Check the goal only if both CPU overheads are positive. Measurement noise can make one negative, and the
            // ratio is then meaningless.
            added = weir > 0 && haproxy > 0
                    ? added.with(Goal.atMost(hook + " SNI / HAProxy", weir / haproxy, 0.4))
                    : added.noting(hook + ": too noisy to judge");
        }
        return added;
    }

    private static Samples excess(Row row, String contender, String other) {
        return row.of(contender).with(row.of(other), (its, others) -> its - others);
    }

    private static void latency(TlsEnds ends, List<Contender> contenders, Effort effort, Consumer<Row> rows) {
        Rounds rounds = Rounds.take(ends, Kind.FULL, contenders, 1, effort.trafficRounds(), 400 * effort.loadSeconds());
        Row median = rounds.row("one at a time, " + Kind.FULL.text + ", p50", "ms", Result::medianMillis);
        for (Hook hook : Hook.values()) {
            median = median.with(Goal.atMost(hook + " SNI / plain", median.ratio(hook.byName(), hook.plain()), 1.4));
        }
        rows.accept(median);
        rows.accept(rounds.row("one at a time, " + Kind.FULL.text + ", p99", "ms", Result::slowMillis));
    }

    /**
     * Measures the throughput of one TCP stream, with offloads off and on. The XDP setups are skipped with offloads on,
     * because a veth then passes packets to XDP without valid checksums.
     */
    private static void bulk(Site site, TlsEnds ends, List<Contender> contenders, Effort effort, Consumer<Row> rows) {
        rows.accept(stream(ends, contenders, effort, "offloads off"));
        List<Contender> suited = contenders.stream()
                .filter(contender ->
                        !List.of(Hook.XDP.plain(), Hook.XDP.byName()).contains(contender.name()))
                .toList();
        suited.forEach(contender -> site.offloads(contender.lane(), true));
        rows.accept(stream(ends, suited, effort, "offloads on"));
    }

    private static Row stream(TlsEnds ends, List<Contender> contenders, Effort effort, String how) {
        return Rounds.take(ends, Kind.BULK, contenders, 1, effort.bulkRounds(), 600 * effort.loadSeconds())
                .row(Kind.BULK.text + ", " + how, "Gb/s", Result::gigabits);
    }
}
