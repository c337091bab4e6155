package io.weir.bench;

import io.weir.linux.NetworkNamespace;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.Xdp;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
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
    private static final String HEALTH = "health/p0";

    private static final Pattern RATE = Pattern.compile("Requests/sec: +([0-9.]+)");
    private static final Pattern ERRORS = Pattern.compile("(Non-2xx|Socket errors)[^\n]*");

    @Override
    public String name() {
        return "api";
    }

    @Override
    public String description() {
        return "wrk (4 connections) against the admin API on a loopback address; " + PROXIES
                + " proxies of 10 targets each. The client shares the node's cores. Packet cost: BPF test runs on one core, with the node"
                + " and constant-rate API clients on the other.";
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("wrk");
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
                runWrk(site, lane, STATUS, 2 * effort.loadSeconds()); // a warm-up for the JIT compiler
                Row status = measure(site, lane, STATUS, effort);
                rows.accept(
                        status.withGoal(MemoryLatency.measure().atMost("a request", 1e9 / status.median(WEIR), 3_100)));
                rows.accept(measure(site, lane, HEALTH, effort));
                Row memory = Row.of("resident after that", "MB", WEIR, weir.residentMegabytes());
                rows.accept(memory.withGoal(Goal.atMost("resident MB", memory.median(WEIR), 200))
                        .withNote("before the first request " + Numbers.format(initialMegabytes) + " MB"));
                NetworkNamespace.run(site.path(lane.role()), () -> measurePacketCost(site, lane, weir, effort, rows));
            }
        }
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

    private static Row measure(Site site, Site.Lane lane, String path, Effort effort) {
        List<Double> rates = new ArrayList<>();
        for (int round = 0; round < effort.trafficRounds(); round++) {
            rates.add(runWrk(site, lane, path, effort.loadSeconds()));
        }
        return Row.of(
                "GET " + path,
                "requests a second",
                WEIR,
                rates.stream().mapToDouble(Double::doubleValue).toArray());
    }

    /** Runs wrk against a path of the admin API, and returns the requests per second. */
    private static double runWrk(Site site, Site.Lane lane, String path, int seconds) {
        String output = site.shell(lane.role(), "wrk -t1 -c4 -d" + seconds + " http://127.0.0.1:8081/api/v1/" + path);
        Matcher errors = ERRORS.matcher(output);
        Matcher rate = RATE.matcher(output);
        if (errors.find() || !rate.find()) {
            throw new IllegalStateException("GET " + path + ": " + output);
        }
        return Double.parseDouble(rate.group(1));
    }
}
