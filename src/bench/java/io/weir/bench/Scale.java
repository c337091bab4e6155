package io.weir.bench;

import io.weir.LoadBalancer;
import io.weir.dataplane.abi.Sizes;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.SourceRoute;
import io.weir.policy.Maglev;
import io.weir.policy.TableSize;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

/** Measures how costs grow with the number of proxies, routes, targets and flows. */
final class Scale implements Part {

    private static final int CONNECTIONS = 1_000_000;
    private static final List<Integer> FLOWS = List.of(1 << 10, 1 << 17);

    private static final int SMALL_PROGRAM = 1;
    private static final int LARGE_PROGRAM = 2;
    private static final int XDP_REDIRECT = 4;

    private static final String SMALL_COLUMN = "1 proxy";
    private static final String LARGE_COLUMN = "large";

    /** The number of rounds that warm up the JIT compiler before the measurement. */
    private static final int WARM_UP_ROUNDS = 30;

    @Override
    public String name() {
        return "scale";
    }

    @Override
    public String description() {
        return "'large': " + LargeConfig.PROXIES + " proxies, one of them with " + LargeConfig.ROUTES
                + " source routes and a group of " + LargeConfig.TARGETS + " targets, tables for " + CONNECTIONS
                + " connections, run by the node itself. Changes: from the call of the Java API until the data path has it.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        measureMaglev(effort, rows);
        try (Router router = new Router()) {
            router.callIn(Router.BALANCER, () -> {
                try (Driver driver = new Driver();
                        WeirTables small = new WeirTables(CONNECTIONS, router.linkInfo(driver));
                        InProcessWeir large = new InProcessWeir(LargeConfig.large(), CONNECTIONS)) {
                    measureChanges(large, effort, rows);
                    measurePackets(driver, small, large, effort, rows);
                    measureExpiry(small, effort, rows);
                }
                return true;
            });
        }
    }

    private static void measureMaglev(Effort effort, Consumer<Row> rows) {
        List<Endpoint> targets = IntStream.range(0, LargeConfig.TARGETS)
                .mapToObj(i -> new Endpoint(
                        IpAddress.parse("172.20." + i / 200 + "." + (1 + i % 200)), Optional.empty(), 8080))
                .toList();
        int[] weights = IntStream.generate(() -> 1).limit(targets.size()).toArray();
        int size = TableSize.choices(weights).getFirst();
        double[] millis = timeRuns(effort.rounds(), i -> {
            weights[i % weights.length] = 2 + i % 3;
            Maglev.slots(Maglev.names(targets), weights, size);
        });
        Row row = Row.of("table of " + targets.size() + " targets, " + size + " slots", "ms", "weir", millis);
        rows.accept(row.withGoal(MemoryLatency.measure().millisAtMost("weir", row.median("weir"), 125_000)));
    }

    private static void measureChanges(InProcessWeir large, Effort effort, Consumer<Row> rows) {
        LoadBalancer balancer = large.loadBalancer();
        Group[] single = IntStream.range(0, 2)
                .mapToObj(seed -> group(large, "[" + LargeConfig.singleTargetProxy(7, 100 + seed) + "]"))
                .toArray(Group[]::new);
        measureChange(
                rows,
                effort,
                "change of a proxy's target",
                true,
                i -> balancer.proxies().replaceTargets(LargeConfig.name(7), single[i % 2]));
        SourceRoute route = large.parse(LargeConfig.large(), CONNECTIONS)
                .proxies()
                .getFirst()
                .sourceRoutes()
                .getFirst();
        measureChange(rows, effort, "a source route removed or added", true, i -> {
            if (i % 2 == 0) {
                balancer.routes(LargeConfig.MAIN).remove(route.source());
            } else {
                balancer.routes(LargeConfig.MAIN).add(route);
            }
        });
        Group[] big = IntStream.range(0, 2)
                .mapToObj(seed -> group(
                        large, LargeConfig.large().replace(LargeConfig.targets(1), LargeConfig.targets(2 + seed))))
                .toArray(Group[]::new);
        measureChange(
                rows,
                effort,
                "change of a weight among " + LargeConfig.TARGETS + " targets",
                false,
                i -> balancer.proxies().replaceTargets(LargeConfig.MAIN, big[i % 2]));
    }

    private static Group group(InProcessWeir large, String proxies) {
        Desired desired = large.parse(proxies, CONNECTIONS);
        return desired.proxies().getFirst().defaultGroup();
    }

    private static void measureChange(
            Consumer<Row> rows, Effort effort, String name, boolean hasGoal, IntConsumer change) {
        Row row = Row.of(name, "ms", LARGE_COLUMN, timeRuns(2 * effort.rounds(), change));
        rows.accept(
                hasGoal
                        ? row.withGoal(MemoryLatency.measure().millisAtMost("weir", row.median(LARGE_COLUMN), 31_000))
                        : row);
    }

    /** Runs the work a number of times after a warm-up, and returns the milliseconds of each run. */
    private static double[] timeRuns(int runs, IntConsumer work) {
        double[] millis = new double[runs];
        for (int i = -WARM_UP_ROUNDS; i < runs; i++) {
            long start = System.nanoTime();
            work.accept(i + WARM_UP_ROUNDS);
            if (i >= 0) {
                millis[i] = (System.nanoTime() - start) / 1e6;
            }
        }
        return millis;
    }

    private static void measurePackets(
            Driver driver, WeirTables small, InProcessWeir large, Effort effort, Consumer<Row> rows) throws Exception {
        int clientIfindex = Router.ifindex(Router.CLIENT_SIDE);
        Map<String, BpfMap> maps = new PinnedMaps(large.pins()).openAll();
        try (XdpCopies largeCopies = new XdpCopies();
                FlowTable table = new FlowTable(maps::get)) {
            driver.install(SMALL_PROGRAM, small.xdpCopies());
            // Do not use the large node's attached program, which also tests for partial checksums on veth.
            driver.install(LARGE_PROGRAM, largeCopies.of(maps, new Sizes(CONNECTIONS)));
            small.installFlows(Addresses.V4, CONNECTIONS, driver.jiffies());
            table.add(Addresses.V4, WeirTables.TCP, CONNECTIONS, 0, 0, driver.jiffies(), flow -> {});
            Row memory = Row.of(
                    "kernel memory of all maps, " + CONNECTIONS + " flows",
                    "MB",
                    LARGE_COLUMN,
                    large.megabytesByMap().values().stream()
                            .mapToDouble(Double::doubleValue)
                            .sum());
            rows.accept(memory.withGoal(Goal.atMost("maps", memory.median(LARGE_COLUMN), 400))
                    .withNote(large.largestMaps()));
            InterleavedRunner runner = new InterleavedRunner(driver, effort);
            for (int count : FLOWS) {
                Driver.Plan plan =
                        Driver.Plan.of(Addresses.V4, clientIfindex, count, Frame.toVip(Addresses.V4, Frame.ACK, 1, 1));
                Row row = runner.measure(
                        "established, to the target, " + count + " flows", smallAndLarge(plan, 0), XDP_REDIRECT);
                rows.accept(row.withGoal(Goal.atMost("large / 1 proxy", row.ratio(LARGE_COLUMN, SMALL_COLUMN), 1.05)));
            }
            Driver.Plan synPlan =
                    Driver.Plan.of(Addresses.V4, clientIfindex, 1L << 32, Frame.toVip(Addresses.V4, Frame.SYN, 1, 0));
            rows.accept(runner.measure("SYN, random sources", smallAndLarge(synPlan, 0), XDP_REDIRECT)
                    .withNote("large: includes a source route lookup"));
        } finally {
            maps.values().forEach(BpfMap::close);
        }
    }

    private static Map<String, InterleavedRunner.Variant> smallAndLarge(Driver.Plan plan, int packets) {
        Map<String, InterleavedRunner.Variant> variants = new LinkedHashMap<>();
        variants.put(SMALL_COLUMN, new InterleavedRunner.Variant(plan, SMALL_PROGRAM, () -> {}, packets));
        variants.put(LARGE_COLUMN, new InterleavedRunner.Variant(plan, LARGE_PROGRAM, () -> {}, packets));
        return variants;
    }

    private static void measureExpiry(WeirTables small, Effort effort, Consumer<Row> rows) {
        try (Sweep sweep = new Sweep(small)) {
            double[] millis = new double[effort.trafficRounds()];
            for (int round = 0; round < millis.length; round++) {
                millis[round] = sweep.scanMillis();
            }
            Row row = Row.of("expiry passes " + CONNECTIONS + " flows once", "ms of CPU", "weir", millis);
            rows.accept(
                    row.withGoal(MemoryLatency.measure().millisAtMost("a flow", row.median("weir") / CONNECTIONS, 0.31))
                            .withNote("every five seconds"));
        }
    }
}
