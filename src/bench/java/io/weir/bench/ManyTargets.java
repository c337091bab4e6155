package io.weir.bench;

import io.weir.model.Mode;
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

/**
 * Measures the cost of querying a node that has 100 to 16,000 targets (nearly the data path's limit).
 *
 * @param mode NAT or full NAT
 */
record ManyTargets(Mode mode) implements ControlBenchmark {

    private static final int MIN_TARGETS = 100;
    private static final int MAX_TARGETS = 16_000;
    private static final int TARGETS_PER_PROXY = 10;

    private static final String SCRAPE = "scrape";
    private static final String STATUS = "weir status";
    private static final String RELOAD = "weir reload";
    private static final String RESIDENT = "resident";

    /**
     * A node with {@link #MIN_TARGETS} targets should use at most this much resident memory. The figure is based on a
     * measurement with a fixed 128 MB heap.
     */
    private static final int SMALL_NODE_MEGABYTES = 144;

    @Override
    public String name() {
        return mode == Mode.NAT ? "targets" : "targets-full-nat";
    }

    @Override
    public String description() {
        return "A process with the program's own JVM options checks proxies of " + TARGETS_PER_PROXY
                + " targets each by TCP, every ten"
                + " seconds, against nginx. Commands: from their start to their end. Resident: the maximum after a scrape or the status."
                + " A reload changes a weight in each proxy.";
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("curl", "nginx");
    }

    @Override
    public List<Integer> sizes(Effort effort) {
        return List.of(MIN_TARGETS, MAX_TARGETS / 10, MAX_TARGETS);
    }

    @Override
    public String describe(int size) {
        return Plural.of(size, "target");
    }

    @Override
    public OptionalDouble maxRatio(String row, int targets) {
        return switch (row) {
            case SCRAPE, STATUS, RELOAD -> OptionalDouble.of(targets == MAX_TARGETS ? 0.4 : 1);
            case RESIDENT -> OptionalDouble.of(1);
            default -> OptionalDouble.empty();
        };
    }

    @Override
    public List<Goal> goals(Row row, int targets) {
        return row.name().equals(RESIDENT)
                ? List.of(Goal.atMost(RESIDENT, row.median(WEIR), targets == MIN_TARGETS ? SMALL_NODE_MEGABYTES : 450))
                : List.of();
    }

    @Override
    public List<Row> measure(Checkout checkout, int targets, Effort effort) throws IOException {
        if (targets % TARGETS_PER_PROXY != 0) {
            throw new IllegalArgumentException("the size must be a multiple of " + TARGETS_PER_PROXY);
        }
        Path directory = Files.createTempDirectory(Leftovers.ownName(Bench.NAME) + "-targets");
        try (Site site = new Site()) {
            Site.Lane lane = CheckedTargets.lane(site, "targets");
            try (BackgroundProcess _ = CheckedTargets.startNginx(site, directory);
                    WeirProcess weir = new WeirProcess(
                            checkout,
                            site.path(lane.role()),
                            lane.role(),
                            proxies(lane, targets, 0),
                            CheckedTargets.SETTINGS)) {
                return measure(site, lane, weir, targets, effort);
            }
        } finally {
            Http.deleteRecursively(directory);
        }
    }

    private List<Row> measure(Site site, Site.Lane lane, WeirProcess weir, int targets, Effort effort) {
        CheckedTargets.awaitChecks(site, lane, targets);
        CommandTimer timer = new CommandTimer(site, lane, weir, effort.bulkRounds());
        IntConsumer change = round -> weir.writeConfig(proxies(lane, targets, 1 + round));
        return List.of(
                Row.of(SCRAPE, "s", WEIR, timer.timeShell(CheckedTargets.SCRAPE_COMMAND, _ -> {})),
                Row.of(STATUS, "s", WEIR, timer.timeWeir("status", _ -> {})),
                Row.of(RESIDENT, "MB", WEIR, timer.peakMegabytes),
                Row.of("weir health", "s", WEIR, timer.timeWeir("health", _ -> {})),
                Row.of("weir top", "s", WEIR, timer.timeWeir("top --interval 0.1", _ -> {})),
                Row.of(RELOAD, "s", WEIR, timer.timeWeir("reload", change)));
    }

    /** Times CLI commands. Also samples the node's resident memory after each command, and keeps the maximum. */
    private static final class CommandTimer {

        private final Site site;
        private final Site.Lane lane;
        private final WeirProcess weir;
        private final int rounds;
        private double peakMegabytes;

        CommandTimer(Site site, Site.Lane lane, WeirProcess weir, int rounds) {
            this.site = site;
            this.lane = lane;
            this.weir = weir;
            this.rounds = rounds;
        }

        double[] timeWeir(String arguments, IntConsumer setup) {
            return timeShell(weir.checkout().command(arguments + " --url http://127.0.0.1:8081"), setup);
        }

        double[] timeShell(String command, IntConsumer setup) {
            double[] seconds = new double[rounds];
            for (int round = 0; round < rounds; round++) {
                setup.accept(round);
                long start = System.nanoTime();
                site.shell(lane.role(), command + " >/dev/null");
                seconds[round] = (System.nanoTime() - start) / 1e9;
                peakMegabytes = Math.max(peakMegabytes, weir.residentMegabytes());
            }
            return seconds;
        }
    }

    /** Returns the proxies' configuration. {@code weightDelta} is added to the weight of each proxy's first target. */
    private String proxies(Site.Lane lane, int targets, int weightDelta) {
        String modeKey = mode == Mode.NAT ? "" : " :mode :full-nat";
        return IntStream.range(0, targets / TARGETS_PER_PROXY)
                .mapToObj(i ->
                        "{:name \"p%d\" :listen {:interfaces [\"client0\"] :address \"%s\" :port %d} :default-target %s%s}"
                                .formatted(
                                        i,
                                        lane.vip(),
                                        1000 + i,
                                        CheckedTargets.group(i * TARGETS_PER_PROXY, TARGETS_PER_PROXY, weightDelta),
                                        modeKey))
                .collect(Collectors.joining("\n", "[", "]"));
    }
}
