package io.weir.bench;

import io.weir.lab.Await;
import io.weir.model.Plural;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalDouble;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Measures the cost of querying a node with 100 to 16,000 targets. 16,000 is close to the data path's limit. */
final class ManyTargets implements ControlBenchmark {

    private static final int FEW = 100;
    private static final int MOST = 16_000;
    private static final int GROUP = 10;
    private static final String METRICS = "curl -sf http://127.0.0.1:9090/metrics";

    private static final String SCRAPE = "scrape";
    private static final String STATUS = "weir status";
    private static final String RELOAD = "weir reload";
    private static final String RESIDENT = "resident";

    /**
     * The goal for the resident memory of a node with {@link #FEW} targets, in MB. It is based on a measurement with a
     * fixed 128 MB heap.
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
                + " seconds, against nginx. Commands: from their start to their end. Resident: the maximum after a scrape or the status."
                + " A reload changes a weight in each proxy.";
    }

    @Override
    public List<String> commands() {
        return List.of("curl", "nginx");
    }

    @Override
    public List<Integer> sizes(Effort effort) {
        return List.of(FEW, MOST / 10, MOST);
    }

    @Override
    public String describe(int size) {
        return Plural.of(size, "target");
    }

    @Override
    public OptionalDouble limit(String row, int targets) {
        return switch (row) {
            case SCRAPE, STATUS, RELOAD -> OptionalDouble.of(targets == MOST ? 0.4 : 1);
            case RESIDENT -> OptionalDouble.of(1);
            default -> OptionalDouble.empty();
        };
    }

    @Override
    public List<Goal> goals(Row row, int targets) {
        return row.name().equals(RESIDENT)
                ? List.of(Goal.atMost(RESIDENT, row.median(WEIR), targets == FEW ? FEW_MEGABYTES : 450))
                : List.of();
    }

    @Override
    public List<Row> measure(Checkout checkout, int targets, Effort effort) throws IOException {
        if (targets % GROUP != 0) {
            throw new IllegalArgumentException("the size must be a multiple of " + GROUP);
        }
        String settings = ":health-check-enabled true :metrics {:enabled true} :admin-api {:enabled true}";
        Path files = Files.createTempDirectory(Leftovers.ownName(Bench.NAME) + "-targets");
        try (Site site = new Site()) {
            Site.Lane lane = CheckedTargets.lane(site, name());
            try (BackgroundProcess _ = CheckedTargets.nginx(site, files);
                    WeirProcess weir = new WeirProcess(
                            checkout, site.path(lane.role()), lane.role(), proxies(lane, targets, 0), settings)) {
                return measure(site, lane, weir, targets, effort);
            }
        } finally {
            Http.delete(files);
        }
    }

    private static List<Row> measure(Site site, Site.Lane lane, WeirProcess weir, int targets, Effort effort) {
        String checked = METRICS + " | grep -c '^lb_health_check_latency_seconds_count' || true";
        Await.until(
                "all targets are checked",
                () -> site.in(lane.role(), checked).strip().equals(String.valueOf(targets)));
        Looks looks = new Looks(site, lane, weir, effort.bulkRounds());
        IntConsumer change = round -> weir.write(proxies(lane, targets, 1 + round));
        return List.of(
                Row.of(SCRAPE, "s", WEIR, looks.seconds(METRICS, _ -> {})),
                Row.of(STATUS, "s", WEIR, looks.command("status", _ -> {})),
                Row.of(RESIDENT, "MB", WEIR, looks.resident),
                Row.of("weir health", "s", WEIR, looks.command("health", _ -> {})),
                Row.of("weir top", "s", WEIR, looks.command("top --interval 0.1", _ -> {})),
                Row.of(RELOAD, "s", WEIR, looks.command("reload", change)));
    }

    /** Times CLI commands. Also samples the node's resident memory after each command, and keeps the maximum. */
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

        double[] command(String arguments, IntConsumer before) {
            return seconds(weir.checkout().command(arguments + " --url http://127.0.0.1:8081"), before);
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

    /** Returns the proxies' configuration. {@code weightDelta} is added to the weight of each proxy's first target. */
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
