// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The result of one scenario run.
 *
 * @param reusedPorts how many of the served connections came from the port of an earlier connection
 * @param closedInTimeWait how many connections {@link UnseenCloses} left with both ends in TIME-WAIT
 * @param details debugging output for a failed run: node logs, status reports and a list of all connections
 */
record Outcome(
        Scenario scenario,
        double seconds,
        long connections,
        long reusedPorts,
        long closedInTimeWait,
        List<Violation> violations,
        List<String> events,
        List<String> details) {

    static Outcome of(Site site, List<Violation> violations) {
        History history = site.history;
        return new Outcome(
                site.scenario,
                history.now(),
                history.connections().count(),
                history.connections()
                        .filter(connection -> connection.port != connection.id && connection.wasServed())
                        .count(),
                UnseenCloses.countInTimeWait(history),
                violations,
                history.events(),
                violations.isEmpty() ? List.of() : details(site));
    }

    private static List<String> details(Site site) {
        List<String> lines = new ArrayList<>();
        for (Node node : site.nodes) {
            node.log().forEach(line -> lines.add(node + " " + line));
            try {
                lines.add(node + " " + node.get("status"));
                lines.add(node + " " + node.get("cluster/status"));
                lines.add(node + " " + node.get("drains"));
                node.get("connections?limit=1000").path("connections").forEach(flow -> lines.add(node + " " + flow));
                node.halfOpenFlows().forEach(flow -> lines.add(node + " " + flow));
            } catch (RuntimeException e) {
                lines.add(node + " does not answer: " + e);
                node.threadDump().forEach(line -> lines.add(node + " " + line));
            }
        }
        site.history.connections().forEach(connection -> lines.add(connection.toString()));
        return lines;
    }

    boolean passed() {
        return violations.isEmpty();
    }

    String summary() {
        return "seed %d: %s in %.0f s, %d connections (%d from reused ports), %s"
                .formatted(
                        scenario.seed(), passed() ? "passed" : "FAILED", seconds, connections, reusedPorts, scenario);
    }

    /** Describes the violations. For each combination of invariant and proxy, only the first violation is shown. */
    String violationSummary() {
        Map<String, List<Violation>> groups = violations.stream()
                .collect(Collectors.groupingBy(
                        violation ->
                                violation.invariant + violation.getMessage().split(":")[0],
                        LinkedHashMap::new,
                        Collectors.toList()));
        return groups.values().stream()
                .map(group ->
                        "  " + group.getFirst() + (group.size() > 1 ? " (and " + (group.size() - 1) + " more)" : ""))
                .collect(Collectors.joining("\n"));
    }

    String report() {
        return """
                %s
                %s
                services:
                %s
                configuration:
                %sevents:
                %s
                replay: %s""".formatted(
                summary(),
                violationSummary(),
                scenario.services().stream().map(service -> "  " + service).collect(Collectors.joining("\n")),
                new Configuration(scenario, Configuration.Version.FIRST)
                        .sharedText()
                        .indent(2),
                String.join("\n", events),
                scenario.replayCommand());
    }

    /** Writes the report and the details to a new file in a directory, and returns its path. */
    Path save(Path directory) {
        try {
            Path file =
                    Files.createTempFile(Files.createDirectories(directory), "seed-" + scenario.seed() + "-", ".log");
            return Files.writeString(file, report() + "\n" + String.join("\n", details) + "\n");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
