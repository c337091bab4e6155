// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Implements {@code ./weir bench --against REVISION}. It benchmarks the working tree and a checkout of REVISION
 * alternately, and prints the ratio of each result. Each tree runs its own benchmark code, because that code depends on
 * the internals of its version.
 */
final class Comparison {

    /** Identifies one measured value in a benchmark report. */
    record Metric(String part, String row, String unit, String column) {}

    private Comparison() {}

    /**
     * Whether this run measures the working tree rather than the baseline. The order is swapped in each round, so that
     * a drift in the machine's speed favors neither version.
     */
    static boolean isWorkingTreeRun(int runIndex) {
        return (runIndex + 1) / 2 % 2 == 0;
    }

    /**
     * Benchmarks both source trees, and prints the ratios of their results. Returns 0, or the exit code of the first
     * benchmark run that fails.
     */
    static int run(Path current, Path baseline, int rounds, List<String> arguments)
            throws IOException, InterruptedException {
        List<Path> trees = List.of(current, baseline);
        List<List<Map<Metric, Double>>> results = List.of(new ArrayList<>(), new ArrayList<>());
        List<JsonNode> currentReports = new ArrayList<>();
        Path log = Files.createDirectories(Report.directory()).resolve("against.log");
        for (int runIndex = 0; runIndex < 2 * rounds; runIndex++) {
            int side = isWorkingTreeRun(runIndex) ? 0 : 1;
            System.err.printf("weir: run %d of %d, in %s%n", runIndex + 1, 2 * rounds, trees.get(side));
            int status = bench(trees.get(side), arguments, log);
            if (status != 0) {
                // Mention the log only if it has content. After a usage error it is empty.
                System.err.println("weir: the benchmarks failed in " + trees.get(side)
                        + (Files.size(log) > 0 ? ": see " + log : ""));
                return status;
            }
            JsonNode report = newestReport(trees.get(side));
            results.get(side).add(medians(report));
            if (isWorkingTreeRun(runIndex)) {
                currentReports.add(report);
            }
        }
        System.out.printf("this tree / %s: the median of %d rounds, then the lowest and highest%n", baseline, rounds);
        lines(results.getFirst(), results.getLast()).forEach(System.out::println);
        System.out.println("\ngoals of this tree: the median of all rounds, then the lowest and highest");
        goalLines(currentReports).forEach(System.out::println);
        return 0;
    }

    /** Runs the benchmarks of a git checkout. Standard output goes to the log, and errors go to the terminal. */
    private static int bench(Path tree, List<String> arguments, Path log) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(tree.resolve("weir").toString(), "bench"));
        command.addAll(arguments);
        return new ProcessBuilder(command)
                .redirectOutput(log.toFile())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start()
                .waitFor();
    }

    /** Reads a checkout's latest report. Reports are named after their start time, so the latest one sorts last. */
    private static JsonNode newestReport(Path tree) throws IOException {
        try (Stream<Path> files = Files.list(tree.resolve("target/bench"))) {
            Path newest = files.filter(file -> file.getFileName().toString().matches("[0-9-]+\\.json"))
                    .max(Comparator.naturalOrder())
                    .orElseThrow();
            return new ObjectMapper().readTree(newest.toFile());
        }
    }

    static Map<Metric, Double> medians(JsonNode report) {
        Map<Metric, Double> medians = new LinkedHashMap<>();
        for (JsonNode part : report.path("parts")) {
            for (JsonNode row : part.path("rows")) {
                for (Map.Entry<String, JsonNode> column : row.path("values").properties()) {
                    Metric metric = new Metric(
                            part.path("name").asText(),
                            row.path("name").asText(),
                            row.path("unit").asText(),
                            column.getKey());
                    medians.put(metric, column.getValue().path("median").asDouble());
                }
            }
        }
        return medians;
    }

    /**
     * Formats the comparison, with one line for each measured value.
     *
     * @param current the working tree's results, one map per benchmark round
     * @param baseline the baseline revision's results, one map per benchmark round
     */
    static List<String> lines(List<Map<Metric, Double>> current, List<Map<Metric, Double>> baseline) {
        return current.getFirst().keySet().stream()
                .map(metric -> "  %-18s  %s: %s, %s (%s)"
                        .formatted(
                                ratio(metric, current, baseline),
                                metric.part(),
                                metric.row(),
                                metric.column(),
                                metric.unit()))
                .toList();
    }

    /** Judges each goal by its median in these reports, which come from repeated runs of one tree. */
    static List<String> goalLines(List<JsonNode> reports) {
        Map<Metric, List<Goal>> rounds = new LinkedHashMap<>();
        reports.forEach(report -> goals(report)
                .forEach((metric, goal) ->
                        rounds.computeIfAbsent(metric, _ -> new ArrayList<>()).add(goal)));
        return rounds.entrySet().stream()
                .map(entry -> goalLine(entry.getKey(), entry.getValue()))
                .toList();
    }

    private static Map<Metric, Goal> goals(JsonNode report) {
        Map<Metric, Goal> goals = new LinkedHashMap<>();
        for (JsonNode part : report.path("parts")) {
            for (JsonNode row : part.path("rows")) {
                // Identify a goal by its position in the row, because its label can contain a measured value.
                for (int i = 0; i < row.path("goals").size(); i++) {
                    Metric metric = new Metric(
                            part.path("name").asText(),
                            row.path("name").asText(),
                            row.path("unit").asText(),
                            "goal " + i);
                    goals.put(metric, Report.goal(row.path("goals").get(i)));
                }
            }
        }
        return goals;
    }

    private static String goalLine(Metric metric, List<Goal> rounds) {
        Samples values = new Samples(rounds.stream().mapToDouble(Goal::value).toArray());
        Goal first = rounds.getFirst();
        Goal median = new Goal(first.label(), values.median(), first.atMost(), first.limit());
        return String.format(
                Locale.ROOT,
                "  %s: %s: %s (%.2f to %.2f)",
                metric.part(),
                metric.row(),
                median.text(),
                values.min(),
                values.max());
    }

    private static String ratio(Metric metric, List<Map<Metric, Double>> current, List<Map<Metric, Double>> baseline) {
        if (!Stream.concat(current.stream(), baseline.stream()).allMatch(round -> round.containsKey(metric))) {
            return "not in every run";
        }
        // Define the ratio of equal values as 1. This avoids computing 0 / 0 when both results are 0.
        Samples ratios = new Samples(IntStream.range(0, current.size())
                .mapToDouble(round -> current.get(round)
                                .get(metric)
                                .equals(baseline.get(round).get(metric))
                        ? 1
                        : current.get(round).get(metric) / baseline.get(round).get(metric))
                .toArray());
        return String.format(Locale.ROOT, "%.2f  %.2f to %.2f", ratios.median(), ratios.min(), ratios.max());
    }
}
