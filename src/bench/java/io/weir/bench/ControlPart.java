// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.model.Plural;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.function.Consumer;

/**
 * Runs a control plane benchmark.
 *
 * @param baseline another Weir build to compare with
 * @param onlySize restricts the run to one workload size
 */
record ControlPart(ControlBenchmark benchmark, Optional<Baseline> baseline, OptionalInt onlySize) implements Part {

    /** The command-line name that selects all control plane benchmarks. */
    static final String ALL = "control-plane";

    private static final String WEIR = ControlBenchmark.WEIR;

    /** The performance goal for scaling: a tenfold workload may take at most this many times as long. */
    private static final double MAX_GROWTH = 12;

    private static final List<String> TIME_UNITS = List.of("s", "ms");

    private static final int MAX_NOTE_LENGTH = 300;

    /** The source tree of another Weir version to compare with, and how many times each version is measured. */
    record Baseline(Checkout checkout, int rounds) {}

    @Override
    public String name() {
        return benchmark.name();
    }

    @Override
    public String description() {
        return benchmark.description()
                + baseline.map(build -> " Alternating with " + build.checkout().root() + ". Ratio: the median of "
                                + Plural.of(build.rounds(), "round") + ", then the lowest and highest.")
                        .orElse("");
    }

    @Override
    public List<String> requiredCommands() {
        return benchmark.requiredCommands();
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        // To check scalability, each workload is compared with one that is ten times smaller.
        Map<Integer, List<Row>> rowsBySize = new HashMap<>();
        for (int size : onlySize.isPresent() ? List.of(onlySize.getAsInt()) : benchmark.sizes(effort)) {
            List<Row> measured = measure(size, effort);
            rowsBySize.put(size, measured);
            for (int i = 0; i < measured.size(); i++) {
                Row row = measured.get(i);
                if (size % 10 == 0 && rowsBySize.containsKey(size / 10) && TIME_UNITS.contains(row.unit())) {
                    double growth =
                            row.median(WEIR) / rowsBySize.get(size / 10).get(i).median(WEIR);
                    row = row.withGoal(Goal.atMost("weir / a tenth of the size", growth, MAX_GROWTH));
                }
                rows.accept(row.withName(row.name() + ", " + benchmark.describe(size)));
            }
        }
    }

    private List<Row> measure(int size, Effort effort) throws Exception {
        List<List<Row>> currentRounds = new ArrayList<>();
        List<List<Row>> baselineRounds = new ArrayList<>();
        String failure = "";
        int rounds = baseline.map(Baseline::rounds).orElse(benchmark.rounds(effort));
        for (int runIndex = 0; runIndex < 2 * rounds; runIndex++) {
            if (Comparison.isWorkingTreeRun(runIndex)) {
                currentRounds.add(benchmark.measure(Checkout.WORKING_TREE, size, effort));
            } else if (baseline.isPresent() && failure.isEmpty()) {
                failure = measureBaseline(baseline.get().checkout(), size, effort, baselineRounds);
            }
        }
        List<Row> rows = new ArrayList<>();
        for (int i = 0; i < currentRounds.getFirst().size(); i++) {
            rows.add(row(roundsOf(currentRounds, i), failure.isEmpty() ? roundsOf(baselineRounds, i) : List.of(), size)
                    .withNote(i == 0 ? failure : ""));
        }
        return rows;
    }

    /**
     * Measures the baseline build once, and adds the result to {@code rounds}. Returns an error message, or "" on
     * success.
     *
     * @throws IllegalStateException if the run fails and a performance goal is defined relative to this build
     */
    private String measureBaseline(Checkout checkout, int size, Effort effort, List<List<Row>> rounds)
            throws Exception {
        try {
            rounds.add(benchmark.measure(checkout, size, effort));
            return "";
        } catch (IllegalStateException | AssertionError failed) {
            String reason = checkout.name() + " failed: "
                    + String.valueOf(failed.getMessage()).replaceAll("\\s+", " ");
            if (benchmark.baselineRelease().matches(checkout)) {
                throw new IllegalStateException(reason, failed);
            }
            // The workload may be too large for an old build, so report the failure and continue.
            return reason.substring(0, Math.min(reason.length(), MAX_NOTE_LENGTH));
        }
    }

    private static List<Row> roundsOf(List<List<Row>> rounds, int row) {
        return rounds.stream().map(round -> round.get(row)).toList();
    }

    /**
     * Combines repeated measurements into one report row.
     *
     * @param currentRounds the results of this Weir build
     * @param baselineRounds the results of the baseline build; may be empty
     */
    private Row row(List<Row> currentRounds, List<Row> baselineRounds, int size) {
        Row last = currentRounds.getLast();
        Map<String, Samples> values = new LinkedHashMap<>(Map.of(WEIR, allSamples(currentRounds)));
        OptionalDouble limit = benchmark.maxRatio(last.name(), size);
        List<Goal> goals = new ArrayList<>(benchmark.goals(Row.of(last.name(), last.unit(), values), size));
        String comparison = limit.isPresent()
                ? "its goal needs --against " + benchmark.baselineRelease().commit()
                : "";
        if (!baselineRounds.isEmpty()) {
            Checkout checkout = baseline.orElseThrow().checkout();
            values.put(checkout.name(), allSamples(baselineRounds));
            Samples ratios = medians(currentRounds).combine(medians(baselineRounds), (current, base) -> current / base);
            comparison =
                    String.format(Locale.ROOT, "ratio %.2f, %.2f to %.2f", ratios.median(), ratios.min(), ratios.max());
            if (limit.isPresent() && benchmark.baselineRelease().matches(checkout)) {
                goals.add(Goal.atMost(
                        "weir / " + benchmark.baselineRelease().commit(), ratios.median(), limit.getAsDouble()));
            }
        }
        return new Row(last.name(), last.unit(), values, goals, comparison).withNote(last.note());
    }

    private static Samples allSamples(List<Row> rounds) {
        return new Samples(rounds.stream()
                .flatMapToDouble(row -> Arrays.stream(row.of(WEIR).values()))
                .toArray());
    }

    private static Samples medians(List<Row> rounds) {
        return new Samples(rounds.stream().mapToDouble(row -> row.median(WEIR)).toArray());
    }
}
