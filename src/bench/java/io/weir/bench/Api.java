package io.weir.bench;

import io.weir.linux.NetworkNamespace;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.Xdp;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Measures the admin API of a node with a thousand targets, for a client on the same host. */
final class Api implements Part {

    private static final String WEIR = "weir";
    private static final int PROXIES = 100;
    private static final String STATUS = "status";
    private static final int REQUESTS_PER_SECOND = 2_000;
    private static final int PROGRAM = 1;
    private static final int XDP_PASS = 2;

    @Override
    public String name() {
        return "api";
    }

    @Override
    public String description() {
        return "Four clients on a loopback address send " + REQUESTS_PER_SECOND
                + " requests a second to the admin API; "
                + PROXIES + " proxies of 10 targets each. Packet cost: BPF test runs on one core, with the node and the"
                + " clients on the other.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Site site = new Site()) {
            Site.Lane lane = site.addLane("api");
            site.shell(lane.role(), "ip link set lo up");
            try (WeirProcess weir = new WeirProcess(
                    site.path(lane.role()),
                    lane.role(),
                    proxies(lane),
                    ":xdp-mode :native :admin-api {:enabled true}")) {
                double initialMegabytes = weir.residentMegabytes();
                rows.accept(measureRequestCost(site, lane, weir, effort));
                Row memory = Row.of("resident after that", "MB", WEIR, weir.residentMegabytes());
                rows.accept(memory.withGoal(Goal.atMost("resident MB", memory.median(WEIR), 200))
                        .withNote("before the first request " + Numbers.format(initialMegabytes) + " MB"));
                NetworkNamespace.run(site.path(lane.role()), () -> measurePacketCost(site, lane, weir, effort, rows));
            }
        }
    }

    /** Measures the node's CPU time per request. The highest request rate would only show the API's own rate limit. */
    private static Row measureRequestCost(Site site, Site.Lane lane, WeirProcess weir, Effort effort)
            throws InterruptedException {
        Duration round = Duration.ofSeconds(effort.loadSeconds());
        double[] micros = new double[effort.trafficRounds()];
        try (AdminApiLoad load = new AdminApiLoad(site.path(lane.role()), Core.of(0), REQUESTS_PER_SECOND)) {
            load.requestRepeatedly(Optional.of(STATUS));
            Thread.sleep(round.multipliedBy(2)); // a warm-up for the JIT compiler
            for (int i = 0; i < micros.length; i++) {
                long cpuNanos = weir.cpuNanos();
                long responses = load.responseCount();
                Thread.sleep(round);
                micros[i] = (weir.cpuNanos() - cpuNanos) / 1e3 / (load.responseCount() - responses);
            }
            load.requestRepeatedly(Optional.empty()); // throws if a client has failed
        }
        Row row = Row.of("CPU of a status request", "µs", WEIR, micros);
        return row.withGoal(MemoryLatency.measure().atMost("a request", 1e3 * row.median(WEIR), 3_100));
    }

    /** Measures whether packet processing slows down while admin API clients read the packet counters. */
    private static boolean measurePacketCost(
            Site site, Site.Lane lane, WeirProcess weir, Effort effort, Consumer<Row> rows) throws IOException {
        weir.pinToCore(Core.of(1));
        Core.of(0).pin();
        int clientIfindex = Router.ifindex(Router.CLIENT_SIDE);
        try (Driver driver = new Driver();
                BpfProgram program =
                        BpfProgram.ofId(Xdp.query(clientIfindex).orElseThrow().programId());
                AdminApiLoad load = new AdminApiLoad(site.path(lane.role()), Core.of(1), REQUESTS_PER_SECOND)) {
            driver.install(PROGRAM, program);
            Frame frame = Frame.toVip(Addresses.V4, Frame.ACK, 1, 1); // matches no listener, so expect XDP_PASS
            Driver.Plan plan = Driver.Plan.of(Addresses.V4, clientIfindex, 1 << 10, frame);
            Map<String, InterleavedRunner.Variant> variants = new LinkedHashMap<>();
            Map.of("quiet", Optional.<String>empty(), "lb", Optional.of("lb"), STATUS, Optional.of(STATUS))
                    .forEach((name, path) -> variants.put(
                            name, new InterleavedRunner.Variant(plan, PROGRAM, () -> load.requestRepeatedly(path), 0)));
            long start = System.nanoTime();
            Row row = new InterleavedRunner(driver, effort)
                    .measure("a packet, " + REQUESTS_PER_SECOND + " requests a second", variants, XDP_PASS);
            double seconds = (System.nanoTime() - start) / 1e9;
            rows.accept(row.withGoal(Goal.atMost("status / lb, which reads nothing", row.ratio(STATUS, "lb"), 1.05))
                    .withNote("status / quiet " + Numbers.format(row.ratio(STATUS, "quiet")) + "; "
                            + Numbers.format(load.responseCount() / seconds)
                            + " responses a second over all variants"));
        }
        return true;
    }

    /** Returns the configuration of 100 proxies with ten targets each. Target t of proxy p has the address 10.3.p.t. */
    static String proxies(Site.Lane lane) {
        return IntStream.range(0, PROXIES)
                .mapToObj(proxy ->
                        "{:name \"p%d\" :listen {:interfaces [\"client0\"] :address \"%s\" :port %d} :default-target [%s]}"
                                .formatted(proxy, lane.vip(), 1_000 + proxy, targets(proxy)))
                .collect(Collectors.joining("\n", "[", "]"));
    }

    private static String targets(int proxy) {
        return IntStream.rangeClosed(1, 10)
                .mapToObj(target -> "{:ip \"10.3.%d.%d\" :port 8080 :weight 10}".formatted(proxy, target))
                .collect(Collectors.joining(" "));
    }
}
