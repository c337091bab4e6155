package io.weir.bench;

import io.weir.lab.Await;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Measures the cost of querying a node as its number of targets grows from 100 to 16,000, near the data path's limit.
 */
final class ManyTargets implements Part {

    private static final String WEIR = "weir";
    private static final int FEW = 100;
    private static final List<Integer> MANY = List.of(1_600, 16_000);
    private static final int GROUP = 10;
    private static final String SCRAPE = "curl -sf http://127.0.0.1:9090/metrics";

    /**
     * The goal for the resident memory of a node with {@link #FEW} targets. The value comes from an earlier measurement
     * of such a node with a fixed heap of 128 MB.
     */
    private static final int FEW_MEGABYTES = 144;

    @Override
    public String name() {
        return "targets";
    }

    @Override
    public String method() {
        return "A process with the program's own JVM options checks proxies of " + GROUP
                + " targets each by TCP, every ten"
                + " seconds, against nginx. Commands: from their start to their end. Resident: the most after any of them."
                + " A reload changes a weight in each proxy.";
    }

    @Override
    public List<String> commands() {
        return List.of("curl", "nginx");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        Path files = Files.createTempDirectory(Leftovers.ownName(Bench.NAME) + "-targets");
        try (Site site = new Site()) {
            Site.Lane lane = CheckedTargets.lane(site, name());
            try (BackgroundProcess _ = CheckedTargets.nginx(site, files)) {
                measure(site, lane, FEW, effort, rows);
                MANY.forEach(targets -> measure(site, lane, targets, effort, rows));
            }
        } finally {
            Http.delete(files);
        }
    }

    private static void measure(Site site, Site.Lane lane, int targets, Effort effort, Consumer<Row> rows) {
        String settings = ":health-check-enabled true :metrics {:enabled true} :admin-api {:enabled true}";
        try (WeirProcess weir =
                new WeirProcess(site.path(lane.role()), lane.role(), proxies(lane, targets, 0), settings)) {
            String checked = SCRAPE + " | grep -c '^lb_health_check_latency_seconds_count' || true";
            Await.until(
                    "all targets are checked",
                    () -> site.in(lane.role(), checked).strip().equals(String.valueOf(targets)));
            Looks looks = new Looks(site, lane, weir, effort.bulkRounds());
            String size = ", " + targets + " targets";
            Row scrape = Row.of("scrape" + size, "s", WEIR, looks.seconds(SCRAPE, _ -> {}));
            rows.accept(scrape.with(Goal.atMost("scrape", scrape.median(WEIR), 1)));
            Row status = Row.of("weir status" + size, "s", WEIR, looks.verb("status", _ -> {}));
            rows.accept(status.with(Goal.atMost("status", status.median(WEIR), 3)));
            rows.accept(Row.of("resident" + size, "MB", WEIR, looks.resident)
                    .with(Goal.atMost("resident", looks.resident, targets == FEW ? FEW_MEGABYTES : 450)));
            rows.accept(Row.of("weir health" + size, "s", WEIR, looks.verb("health", _ -> {})));
            rows.accept(Row.of("weir top" + size, "s", WEIR, looks.verb("top --interval 0.1", _ -> {})));
            IntConsumer change = round -> weir.write(proxies(lane, targets, 1 + round));
            rows.accept(Row.of("weir reload" + size, "s", WEIR, looks.verb("reload", change)));
        }
    }

    /** Times CLI commands, and records the node's largest resident memory after any of them. */
    private static final class Looks {

        private final Site site;
        private final Site.Lane lane;
        private final WeirProcess weir;
        private final int rounds;
        private double resident;

        Looks(Site site, Site.Lane lane, WeirProcess weir, int rounds) {
            this.site = site;
            this.lane = lane;
            this.weir = weir;
            this.rounds = rounds;
        }

        double[] verb(String verb, IntConsumer before) {
            return seconds("'" + WeirProcess.LAUNCHER + "' " + verb + " --url http://127.0.0.1:8081", before);
        }

        double[] seconds(String command, IntConsumer before) {
            double[] seconds = new double[rounds];
            for (int round = 0; round < rounds; round++) {
                before.accept(round);
                long start = System.nanoTime();
                site.in(lane.role(), command + " >/dev/null");
                seconds[round] = (System.nanoTime() - start) / 1e9;
                resident = Math.max(resident, weir.residentMegabytes());
            }
            return seconds;
        }
    }

    /** @param shift the amount added to the weight of each proxy's first target */
    private static String proxies(Site.Lane lane, int targets, int shift) {
        return IntStream.range(0, targets / GROUP)
                .mapToObj(i ->
                        "{:name \"p%d\" :listen {:interfaces [\"client0\"] :address \"%s\" :port %d} :default-target %s}"
                                .formatted(i, lane.vip(), 1000 + i, group(i * GROUP, shift)))
                .collect(Collectors.joining("\n", "[", "]"));
    }

    private static String group(int first, int shift) {
        return IntStream.range(first, first + GROUP)
                .mapToObj(i -> "{:ip \"10.3.%d.%d\" :port 8080 :weight %d}"
                        .formatted(i / 250, 1 + i % 250, i == first ? 10 + shift : 10))
                .collect(Collectors.joining(" ", "[", "]"));
    }
}
