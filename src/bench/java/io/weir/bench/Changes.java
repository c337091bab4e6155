package io.weir.bench;

import io.weir.bench.AdminCalls.Call;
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
    static final int EACH = 6;

    /** The interval at which the BPF maps are polled to see whether a change has taken effect. */
    private static final long LOOK_NANOS = 50_000;

    private static final long TIMEOUT_NANOS = 10_000_000_000L;

    @Override
    public String name() {
        return "change";
    }

    @Override
    public String method() {
        return LargeConfig.PROXIES + " proxies, one of them with " + LargeConfig.ROUTES
                + " source routes and a group of "
                + LargeConfig.TARGETS
                + " targets. The kinds of change alternate. Java API: timed until the call"
                + " returns; the BPF map must hold the change by then. Admin API, in a process with Weir's default"
                + " JVM options: timed from the request until the map holds the change. The map is polled "
                + Numbers.text(1e9 / LOOK_NANOS / 1e3) + " times a millisecond.";
    }

    /** Makes a configuration change, and returns how many milliseconds it took to reach the data path. */
    private interface Timed<C> {
        double millis(C change, Supplier<Object> seen, int i) throws Exception;
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        ChangeKinds kinds = new ChangeKinds();
        try (Router router = new Router()) {
            router.in(Router.BALANCER, "ip link set lo up");
            router.inside(Router.BALANCER, () -> {
                try (PinnedWeir weir = new PinnedWeir(LargeConfig.large(), CONNECTIONS);
                        Witness witness = new Witness(weir.pins())) {
                    measure("Java API", kinds.byJava(weir.loadBalancer(), witness), Changes::call, effort, rows);
                }
                byAdminApi(router, kinds, effort, rows);
                rows.accept(SharedChanges.measure(router, effort));
                return true;
            });
        }
    }

    private static void byAdminApi(Router router, ChangeKinds kinds, Effort effort, Consumer<Row> rows)
            throws Exception {
        try (WeirProcess weir = new WeirProcess(
                        router.path(Router.BALANCER),
                        "change",
                        LargeConfig.large(),
                        ":xdp-mode :native :admin-api {:enabled true} :max-connections " + CONNECTIONS);
                Witness witness = new Witness(weir.pins());
                AdminCalls calls = new AdminCalls()) {
            List<Double> answered = new ArrayList<>();
            measure(
                    "admin API",
                    kinds.byAdminApi(witness),
                    (change, seen, i) -> request(calls, change.apply(i), seen, answered),
                    effort,
                    rows);
            Samples all = samples(answered);
            rows.accept(Row.of("all by admin API, until answered", "ms", Map.of("weir", all))
                    .noting(tail(all)));
            rows.accept(Row.of("resident after that", "MB", "weir", weir.residentMegabytes()));
        }
    }

    private static <C> void measure(
            String by, List<ChangeKinds.Kind<C>> kinds, Timed<C> timed, Effort effort, Consumer<Row> rows)
            throws Exception {
        Map<String, List<Double>> millis = new LinkedHashMap<>();
        for (int i = -JavaChanges.WARM; i < EACH * effort.rounds(); i++) {
            for (ChangeKinds.Kind<C> kind : kinds) {
                double took = timed.millis(kind.change(), kind.seen(), i + JavaChanges.WARM);
                if (i >= 0) {
                    millis.computeIfAbsent(kind.name(), _ -> new ArrayList<>()).add(took);
                }
            }
        }
        millis.forEach((kind, each) -> {
            Samples samples = samples(each);
            rows.accept(
                    Row.of(kind + ", by " + by, "ms", Map.of("weir", samples)).noting(tail(samples)));
        });
        Samples all = samples(millis.values().stream().flatMap(List::stream).toList());
        rows.accept(Row.of(all.values().length + " changes by " + by, "ms", Map.of("weir", all))
                .with(MemoryAccess.measure().millisAtMost("p99", all.quantile(0.99), 62_000))
                .noting(tail(all)));
    }

    private static String tail(Samples samples) {
        return "p99 " + Numbers.text(samples.quantile(0.99)) + ", max " + Numbers.text(samples.max());
    }

    private static Samples samples(List<Double> values) {
        return new Samples(values.stream().mapToDouble(Double::doubleValue).toArray());
    }

    private static double call(IntConsumer change, Supplier<Object> seen, int i) {
        Object before = seen.get();
        long start = System.nanoTime();
        change.accept(i);
        double millis = (System.nanoTime() - start) / 1e6;
        if (seen.get().equals(before)) {
            throw new IllegalStateException("a call returned before the data path had its change");
        }
        return millis;
    }

    private static double request(AdminCalls calls, Call call, Supplier<Object> seen, List<Double> answered)
            throws IOException {
        Object before = seen.get();
        long start = System.nanoTime();
        CompletableFuture<HttpResponse<String>> answer = calls.send(call);
        while (seen.get().equals(before)) {
            if (System.nanoTime() - start > TIMEOUT_NANOS) {
                throw new IOException("the change did not reach the data path: " + AdminCalls.require(call, answer.join()));
            }
            LockSupport.parkNanos(LOOK_NANOS);
        }
        double millis = (System.nanoTime() - start) / 1e6;
        AdminCalls.require(call, answer.join());
        answered.add((System.nanoTime() - start) / 1e6);
        return millis;
    }
}
