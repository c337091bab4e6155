package io.weir.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** The results of one run, as text for people and as JSON for comparisons. */
final class Report {

    private static final DateTimeFormatter FILE_NAME =
            DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss").withZone(ZoneOffset.UTC);

    private final ObjectMapper mapper = new ObjectMapper().enable(SerializationFeature.INDENT_OUTPUT);
    private final Instant started = Instant.now();
    private final Map<String, String> machine;
    private final List<Map<String, Object>> parts = new ArrayList<>();
    private final List<GoalResult> goalResults = new ArrayList<>();
    private final List<String> failures = new ArrayList<>();

    /** A performance goal, with the benchmark and the report row that it belongs to. */
    private record GoalResult(String part, String row, Goal goal) {}

    Report(Map<String, String> machine) {
        this.machine = machine;
    }

    /** The output directory of the benchmarks. */
    static Path directory() {
        return Path.of(System.getProperty("weir.root", "."), "target", "bench");
    }

    String heading() {
        return machine.entrySet().stream()
                .map(property -> String.format("%-9s %s", property.getKey(), property.getValue()))
                .collect(Collectors.joining("\n"));
    }

    void add(Part part, List<Row> rows, double seconds) {
        parts.add(Map.of(
                "name", part.name(),
                "method", part.description(),
                "seconds", seconds,
                "rows", rows.stream().map(Report::json).toList()));
        collectGoals(part, rows);
    }

    /** @param rows the rows that were measured before the failure */
    void fail(Part part, List<Row> rows, String reason) {
        parts.add(Map.of(
                "name", part.name(),
                "failed", reason,
                "rows", rows.stream().map(Report::json).toList()));
        collectGoals(part, rows);
        failures.add(String.format("  %-8s did not complete: %s", part.name(), reason));
    }

    private void collectGoals(Part part, List<Row> rows) {
        rows.forEach(row ->
                row.goals().forEach(goal -> goalResults.add(new GoalResult(part.name(), row.name(), goal))));
    }

    /** Returns one line per benchmark goal with its result, followed by the number of goals that were reached. */
    String summary() {
        StringBuilder text = new StringBuilder("\nfigures\n");
        goalResults.forEach(result -> text.append(String.format(
                "  %-8s %-58s %s%n", result.part(), result.row(), result.goal().text())));
        failures.forEach(failure -> text.append(failure).append("\n"));
        long reached =
                goalResults.stream().filter(result -> result.goal().isMet()).count();
        return text + "\n" + reached + " of " + goalResults.size() + " figures reached";
    }

    Path write(Path directory) {
        Map<String, Object> root = new LinkedHashMap<>();
        root.put("started", started.toString());
        root.put("machine", machine);
        root.put("parts", parts);
        try {
            Path file = Files.createDirectories(directory).resolve(FILE_NAME.format(started) + ".json");
            mapper.writeValue(file.toFile(), root);
            return file;
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    private static Map<String, Object> json(Row row) {
        Map<String, Object> json = new LinkedHashMap<>();
        json.put("name", row.name());
        json.put("unit", row.unit());
        Map<String, Object> values = new LinkedHashMap<>();
        row.values()
                .forEach((contender, samples) -> values.put(
                        contender,
                        Map.of(
                                "median", samples.median(),
                                "min", samples.min(),
                                "max", samples.max(),
                                "samples", samples.values())));
        json.put("values", values);
        json.put("goals", row.goals().stream().map(Report::json).toList());
        if (!row.note().isEmpty()) {
            json.put("note", row.note());
        }
        return json;
    }

    /** Reads a goal from a saved report. */
    static Goal goal(JsonNode json) {
        boolean atMost = json.has("at-most");
        return new Goal(
                json.path("what").asText(),
                json.path("value").asDouble(),
                atMost,
                json.path(atMost ? "at-most" : "at-least").asDouble());
    }

    private static Map<String, Object> json(Goal goal) {
        return Map.of(
                "what",
                goal.label(),
                "value",
                goal.value(),
                goal.atMost() ? "at-most" : "at-least",
                goal.limit(),
                "reached",
                goal.isMet());
    }
}
