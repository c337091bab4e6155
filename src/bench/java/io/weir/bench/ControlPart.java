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
 * Runs a {@link ControlBenchmark} on this Weir build, and optionally on a second build. The two builds are measured
 * alternately. The same benchmark code measures both, so the second build need not contain the benchmark.
 *
 * @param other the second build
 * @param onlySize if present, only this workload size is measured
 */
record ControlPart(ControlBenchmark benchmark, Optional<Other> other, OptionalInt onlySize) implements Part {

    /** The command-line name that selects all control plane benchmarks. */
    static final String ALL = "control-plane";

    private static final String WEIR = ControlBenchmark.WEIR;

    /** The performance goal for scaling: a tenfold workload may take at most this many times as long. */
    private static final double MOST_GROWTH = 12;

    private static final int LONGEST_NOTE = 300;

    /** The source tree of another Weir version to compare with, and how many times each version is measured. */
    record Other(Checkout checkout, int rounds) {}

    @Override
    public String name() {
        return benchmark.name();
    }

    @Override
    public String method() {
        return benchmark.method()
                + other.map(it -> " Alternating with " + it.checkout().root() + ". Ratio: the median of "
                                + Plural.of(it.rounds(), "round") + ", then the lowest and highest.")
                        .orElse("");
    }

    @Override
    public List<String> commands() {
        return benchmark.commands();
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        // Check how much the run time grows when the input is ten times larger. For a size N, this map holds the
        // earlier results for size N / 10.
        Map<Integer, List<Row>> tenths = new HashMap<>();
        for (int size : onlySize.isPresent() ? List.of(onlySize.getAsInt()) : benchmark.sizes(effort)) {
            List<Row> measured = measure(size, effort);
            tenths.put(10 * size, measured);
            for (int i = 0; i < measured.size(); i++) {
                Row row = measured.get(i);
                if (tenths.containsKey(size) && row.unit().equals("s")) {
                    double growth = row.median(WEIR) / tenths.get(size).get(i).median(WEIR);
                    row = row.with(Goal.atMost("weir / a tenth of the size", growth, MOST_GROWTH));
                }
                rows.accept(row.named(row.name() + ", " + benchmark.describe(size)));
            }
        }
    }

    private List<Row> measure(int size, Effort effort) throws Exception {
        List<List<Row>> ours = new ArrayList<>();
        List<List<Row>> theirs = new ArrayList<>();
        String failure = "";
        int rounds = other.map(Other::rounds).orElse(benchmark.rounds(effort));
        for (int turn = 0; turn < 2 * rounds; turn++) {
            if (Comparison.isOwnTurn(turn)) {
                ours.add(benchmark.measure(Checkout.OWN, size, effort));
            } else if (other.isPresent() && failure.isEmpty()) {
                failure = measureOther(other.get().checkout(), size, effort, theirs);
            }
        }
        List<Row> rows = new ArrayList<>();
        for (int i = 0; i < ours.getFirst().size(); i++) {
            rows.add(row(roundsOf(ours, i), failure.isEmpty() ? roundsOf(theirs, i) : List.of(), size)
                    .noting(i == 0 ? failure : ""));
        }
        return rows;
    }

    /**
     * Measures another Weir build once, and adds the result to {@code rounds}. A failure is normally tolerated, because
     * the workload may be too large for an old build.
     *
     * @return the error message, or an empty string on success
     * @throws IllegalStateException if the failed build is the baseline release. The performance goals cannot be
     *     checked without its results
     */
    private String measureOther(Checkout checkout, int size, Effort effort, List<List<Row>> rounds) throws Exception {
        try {
            rounds.add(benchmark.measure(checkout, size, effort));
            return "";
        } catch (IllegalStateException | AssertionError failed) {
            String why = checkout.name() + " failed: "
                    + String.valueOf(failed.getMessage()).replaceAll("\\s+", " ");
            if (benchmark.release().isIn(checkout)) {
                throw new IllegalStateException(why, failed);
            }
            return why.substring(0, Math.min(why.length(), LONGEST_NOTE));
        }
    }

    private static List<Row> roundsOf(List<List<Row>> rounds, int row) {
        return rounds.stream().map(round -> round.get(row)).toList();
    }

    /**
     * Combines repeated measurements into one report row.
     *
     * @param ours the results of this Weir build
     * @param theirs the results of the baseline build; may be empty
     */
    private Row row(List<Row> ours, List<Row> theirs, int size) {
        Row last = ours.getLast();
        Map<String, Samples> values = new LinkedHashMap<>(Map.of(WEIR, allSamples(ours)));
        OptionalDouble limit = benchmark.limit(last.name(), size);
        List<Goal> goals = new ArrayList<>(benchmark.goals(Row.of(last.name(), last.unit(), values), size));
        String comparison = limit.isPresent()
                ? "its goal needs --against " + benchmark.release().commit()
                : "";
        if (!theirs.isEmpty()) {
            Checkout checkout = other.orElseThrow().checkout();
            values.put(checkout.name(), allSamples(theirs));
            Samples ratios = medians(ours).with(medians(theirs), (mine, its) -> mine / its);
            comparison =
                    String.format(Locale.ROOT, "ratio %.2f, %.2f to %.2f", ratios.median(), ratios.min(), ratios.max());
            if (limit.isPresent() && benchmark.release().isIn(checkout)) {
                goals.add(Goal.atMost("weir / " + benchmark.release().commit(), ratios.median(), limit.getAsDouble()));
            }
        }
        return new Row(last.name(), last.unit(), values, goals, comparison).noting(last.note());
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
