package io.weir.bench;

import io.weir.bench.AdminApiConnection.Call;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.Supplier;

/** Measures the time from a configuration change until the data path uses it. */
final class Changes implements Part {

    private static final int CONNECTIONS = 100_000;

    /** The number of changes of each kind in a round. */
    static final int CHANGES_PER_ROUND = 6;

    /** The interval at which the BPF maps are polled to see whether a change has taken effect. */
    private static final long POLL_INTERVAL_NANOS = 50_000;

    private static final long TIMEOUT_NANOS = 10_000_000_000L;

    @Override
    public String name() {
        return "change";
    }

    @Override
    public String description() {
        return LargeConfig.PROXIES + " proxies, one of them with " + LargeConfig.ROUTES
                + " source routes and a group of "
                + LargeConfig.TARGETS
                + " targets. The kinds of change alternate. Java API: timed until the call"
                + " returns; the BPF map must hold the change by then. Admin API, in a process with Weir's default"
                + " JVM options: timed from the request until the map holds the change. The map is polled "
                + Numbers.format(1e9 / POLL_INTERVAL_NANOS / 1e3) + " times a millisecond.";
    }

    /** Makes a configuration change, and returns how many milliseconds it took to reach the data path. */
    private interface ChangeTimer<C> {
        double millis(C change, Supplier<Object> mapState, int i) throws Exception;
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        ChangeKinds kinds = new ChangeKinds();
        try (Router router = new Router()) {
            router.shell(Router.BALANCER, "ip link set lo up");
            router.callIn(Router.BALANCER, () -> {
                try (InProcessWeir weir = new InProcessWeir(LargeConfig.large(), CONNECTIONS);
                        MapObserver maps = new MapObserver(weir.pins())) {
                    measure(
                            "Java API",
                            kinds.viaJavaApi(weir.loadBalancer(), maps),
                            Changes::timeJavaCall,
                            effort,
                            rows);
                }
                measureAdminApi(router, kinds, effort, rows);
                rows.accept(SharedChanges.measure(router, effort));
                return true;
            });
        }
    }

    private static void measureAdminApi(Router router, ChangeKinds kinds, Effort effort, Consumer<Row> rows)
            throws Exception {
        try (WeirProcess weir = new WeirProcess(
                        router.path(Router.BALANCER),
                        "change",
                        LargeConfig.large(),
                        ":xdp-mode :native :admin-api {:enabled true} :max-connections " + CONNECTIONS);
                MapObserver maps = new MapObserver(weir.pins());
                AdminApiConnection calls = new AdminApiConnection()) {
            List<Double> responseMillis = new ArrayList<>();
            measure(
                    "admin API",
                    kinds.viaAdminApi(maps),
                    (change, mapState, i) -> timeRequest(calls, change.apply(i), mapState, responseMillis),
                    effort,
                    rows);
            Samples all = samples(responseMillis);
            rows.accept(Row.of("all by admin API, until answered", "ms", Map.of("weir", all))
                    .withNote(formatTail(all)));
            rows.accept(Row.of("resident after that", "MB", "weir", weir.residentMegabytes()));
        }
    }

    private static <C> void measure(
            String apiName, List<ChangeKinds.Kind<C>> kinds, ChangeTimer<C> timer, Effort effort, Consumer<Row> rows)
            throws Exception {
        Map<String, List<Double>> millis = new LinkedHashMap<>();
        for (int i = -JavaChanges.WARM_UP_ROUNDS; i < CHANGES_PER_ROUND * effort.rounds(); i++) {
            for (ChangeKinds.Kind<C> kind : kinds) {
                double elapsedMillis = timer.millis(kind.change(), kind.mapState(), i + JavaChanges.WARM_UP_ROUNDS);
                if (i >= 0) {
                    millis.computeIfAbsent(kind.name(), _ -> new ArrayList<>()).add(elapsedMillis);
                }
            }
        }
        millis.forEach((kind, durations) -> {
            Samples samples = samples(durations);
            rows.accept(Row.of(kind + ", by " + apiName, "ms", Map.of("weir", samples))
                    .withNote(formatTail(samples)));
        });
        Samples all = samples(millis.values().stream().flatMap(List::stream).toList());
        rows.accept(Row.of(all.values().length + " changes by " + apiName, "ms", Map.of("weir", all))
                .withGoal(MemoryLatency.measure().millisAtMost("p99", all.quantile(0.99), 62_000))
                .withNote(formatTail(all)));
    }

    private static String formatTail(Samples samples) {
        return "p99 " + Numbers.format(samples.quantile(0.99)) + ", max " + Numbers.format(samples.max());
    }

    private static Samples samples(List<Double> values) {
        return new Samples(values.stream().mapToDouble(Double::doubleValue).toArray());
    }

    private static double timeJavaCall(IntConsumer change, Supplier<Object> mapState, int i) {
        Object before = mapState.get();
        long start = System.nanoTime();
        change.accept(i);
        double millis = (System.nanoTime() - start) / 1e6;
        if (mapState.get().equals(before)) {
            throw new IllegalStateException("a call returned before the data path had its change");
        }
        return millis;
    }

    private static double timeRequest(
            AdminApiConnection calls, Call call, Supplier<Object> mapState, List<Double> responseMillis)
            throws IOException {
        Object before = mapState.get();
        long start = System.nanoTime();
        CompletableFuture<HttpResponse<String>> response = calls.send(call);
        while (mapState.get().equals(before)) {
            if (System.nanoTime() - start > TIMEOUT_NANOS) {
                throw new IOException("the change did not reach the data path: "
                        + AdminApiConnection.requireSuccess(call, response.join()));
            }
            LockSupport.parkNanos(POLL_INTERVAL_NANOS);
        }
        double millis = (System.nanoTime() - start) / 1e6;
        AdminApiConnection.requireSuccess(call, response.join());
        responseMillis.add((System.nanoTime() - start) / 1e6);
        return millis;
    }
}
