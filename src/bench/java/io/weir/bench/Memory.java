package io.weir.bench;

import io.weir.linux.bpf.BpfMap;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.DoubleStream;

/**
 * Measures the memory use of a busy node. For memory use per target, see {@link ManyTargets}.
 *
 * <p>One run measured 203 MB with 1,000 targets. {@link ManyTargets}, whose workload differs, measured 145 MB with 100
 * targets and 190 MB with 1,600.
 */
final class Memory implements Part {

    private static final String WEIR = "weir";
    private static final int TARGETS = 1_000;
    private static final int FLOWS = 100_000;

    /** How long the node runs its health checks before its memory is first measured. */
    private static final int WARM_UP_SECONDS = 10;

    /** Memory use is sampled once a second, for SAMPLES * {@link Effort#loadSeconds} seconds. */
    private static final int SAMPLES = 20;

    private static final String API = "http://127.0.0.1:8081/api/v1/";
    private static final List<String> URLS = List.of(
            "http://127.0.0.1:9090/metrics",
            API + "status",
            API + "health",
            API + "traffic",
            API + "connections?limit=1000",
            API + "connections/stats");

    @Override
    public String name() {
        return "memory";
    }

    @Override
    public String description() {
        return "A process with the program's own JVM options; 100 proxies of 10 targets each, all checked by HTTP once a second,"
                + " statistics on, " + FLOWS
                + " connections in the flow table. Each second the metrics, status, health, traffic,"
                + " a page of 1,000 connections and their totals are requested; then its memory is sampled (VmRSS).";
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("curl", "nginx");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        Path directory = Files.createTempDirectory(Leftovers.ownName(Bench.NAME) + "-memory");
        try (Site site = new Site()) {
            Site.Lane lane = CheckedTargets.lane(site, "memory");
            try (BackgroundProcess _ = CheckedTargets.startNginx(site, directory);
                    WeirProcess weir = new WeirProcess(
                            site.path(lane.role()),
                            lane.role(),
                            Api.proxies(lane),
                            ":stats-enabled true :health-check-enabled true :metrics {:enabled true} :admin-api {:enabled true}"
                                    + " :health-check-defaults {:type :http :interval-ms 1000 :timeout-ms 1000}"
                                    + " :connection-timeout-sec 86400 :max-connections " + FLOWS)) {
                double initialMegabytes = weir.residentMegabytes();
                addFlows(weir);
                measure(site, lane, weir, SAMPLES * effort.loadSeconds(), initialMegabytes, rows);
            }
        } finally {
            Http.deleteRecursively(directory);
        }
    }

    /** Fills the flow table with {@link #FLOWS} TCP connections, as if clients had opened them. */
    private static void addFlows(WeirProcess weir) throws Exception {
        Map<String, BpfMap> maps = new PinnedMaps(weir.pins()).openAll();
        try (Driver driver = new Driver();
                FlowTable table = new FlowTable(maps::get)) {
            table.add(Addresses.V4, WeirTables.TCP, FLOWS, 0, TARGETS, driver.jiffies(), _ -> {});
        } finally {
            maps.values().forEach(BpfMap::close);
        }
    }

    private static void measure(
            Site site, Site.Lane lane, WeirProcess weir, int samples, double initialMegabytes, Consumer<Row> rows)
            throws Exception {
        TimeUnit.SECONDS.sleep(WARM_UP_SECONDS);
        double[] resident = new double[samples];
        double[] anonymous = new double[samples];
        for (int sample = 0; sample < samples; sample++) {
            requestAll(site, lane);
            resident[sample] = weir.residentMegabytes();
            anonymous[sample] = weir.anonymousMegabytes();
            TimeUnit.SECONDS.sleep(1);
        }
        String countResponse = site.shell(lane.role(), "curl -sf '" + API + "connections/count'");
        // Expect at least FLOWS connections. There can be more, because addFlows() adds flows in whole batches.
        if (Integer.parseInt(countResponse.replaceAll("\\D", "")) < FLOWS) {
            throw new IllegalStateException("the node sees fewer connections than were made: " + countResponse);
        }
        double peak = DoubleStream.of(resident).max().orElseThrow();
        Row row = Row.of("resident, " + TARGETS + " targets, " + FLOWS + " flows", "MB", WEIR, resident);
        rows.accept(row.withGoal(Goal.atMost("peak", peak, 200))
                .withNote("before the first request " + Numbers.format(initialMegabytes) + " MB"));
        rows.accept(Row.of("of that without files and shared memory", "MB", WEIR, anonymous));
    }

    private static void requestAll(Site site, Site.Lane lane) {
        for (String url : URLS) {
            site.shell(lane.role(), "curl -sf --max-time 10 -o /dev/null '" + url + "'");
        }
    }
}
