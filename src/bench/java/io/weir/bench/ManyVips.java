package io.weir.bench;

import io.weir.model.Plural;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalDouble;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Measures a full NAT node that has a separate VIP for each proxy, to detect costs that grow with VIPs times targets. */
final class ManyVips implements ControlBenchmark {

    private static final int TARGETS_PER_PROXY = 10;

    /** A reload that replaces all targets needs room for twice their number, and the data path holds 16,384. */
    private static final int MAX_VIPS = 800;

    /** The default health check interval. */
    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(10);

    @Override
    public String name() {
        return "vips";
    }

    @Override
    public String description() {
        return "Each full NAT proxy has " + TARGETS_PER_PROXY
                + " targets and its own VIP, which is an address of the host."
                + " The CPU times are the node's, over one check interval of 10 s. In the outage, no target answers.";
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("curl", "nginx");
    }

    @Override
    public List<Integer> sizes(Effort effort) {
        return List.of(MAX_VIPS / 10, MAX_VIPS);
    }

    @Override
    public String describe(int size) {
        return Plural.of(size, "VIP");
    }

    @Override
    public OptionalDouble maxRatio(String row, int vips) {
        return OptionalDouble.empty();
    }

    @Override
    public List<Row> measure(Checkout checkout, int vips, Effort effort) throws IOException, InterruptedException {
        if (vips > MAX_VIPS) {
            throw new IllegalArgumentException("the size must be at most " + MAX_VIPS);
        }
        Path directory = Files.createTempDirectory(Leftovers.ownName(Bench.NAME) + "-vips");
        try (Site site = new Site()) {
            Site.Lane lane = CheckedTargets.lane(site, name());
            List<String> commands = IntStream.range(0, vips)
                    .mapToObj(i -> "address add " + vip(i) + "/32 dev client0")
                    .toList();
            site.shell(lane.role(), "ip -batch " + Files.write(directory.resolve("addresses"), commands));
            try (BackgroundProcess _ = CheckedTargets.startNginx(site, directory);
                    WeirProcess weir = new WeirProcess(
                            checkout, site.path(lane.role()), lane.role(), proxies(vips, 0), CheckedTargets.SETTINGS)) {
                return measure(site, lane, weir, vips);
            }
        } finally {
            Http.deleteRecursively(directory);
        }
    }

    private static List<Row> measure(Site site, Site.Lane lane, WeirProcess weir, int vips)
            throws InterruptedException {
        int targets = vips * TARGETS_PER_PROXY;
        CheckedTargets.awaitChecks(site, lane, targets);
        Row healthy = Row.of("CPU time, all targets healthy", "s", WEIR, cpuSecondsPerInterval(weir));

        weir.writeConfig(proxies(vips, targets));
        long start = System.nanoTime();
        site.shell(lane.role(), weir.checkout().command("reload --url http://127.0.0.1:8081") + " >/dev/null");
        Row reload = Row.of("a reload that replaces all targets", "s", WEIR, (System.nanoTime() - start) / 1e9);
        CheckedTargets.awaitChecks(site, lane, targets);

        CheckedTargets.stopAnswering(site);
        return List.of(
                healthy, reload, Row.of("CPU time at the start of an outage", "s", WEIR, cpuSecondsPerInterval(weir)));
    }

    private static double cpuSecondsPerInterval(WeirProcess weir) throws InterruptedException {
        Duration before = weir.totalCpuTime();
        Thread.sleep(CHECK_INTERVAL);
        return weir.totalCpuTime().minus(before).toMillis() / 1e3;
    }

    /** The listeners name no interfaces, so Weir has to search the host's addresses for each VIP. */
    private static String proxies(int count, int firstTarget) {
        return IntStream.range(0, count)
                .mapToObj(i -> "{:name \"p%d\" :mode :full-nat :listen {:address \"%s\" :port 80} :default-target %s}"
                        .formatted(
                                i,
                                vip(i),
                                CheckedTargets.group(firstTarget + i * TARGETS_PER_PROXY, TARGETS_PER_PROXY, 0)))
                .collect(Collectors.joining("\n", "[", "]"));
    }

    private static String vip(int number) {
        return "198.18." + number / 200 + "." + (1 + number % 200);
    }
}
