// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ComparisonTest {

    @TempDir
    Path directory;

    @Test
    void a_benchmark_comparison_prints_the_median_lowest_and_highest_ratio_of_all_rounds() throws IOException {
        List<String> lines = Comparison.lines(
                List.of(runResults("SYN", 90), runResults("SYN", 100), runResults("SYN", 330)),
                List.of(runResults("SYN", 100), runResults("SYN", 200), runResults("SYN", 300)));

        assertThat(lines).containsExactly("  0.90  0.50 to 1.10  packets: SYN, weir (ns)");
    }

    @Test
    void no_ratio_is_printed_for_a_measurement_that_is_missing_from_one_run() throws IOException {
        assertThat(Comparison.lines(List.of(runResults("SYN", 90)), List.of(runResults("ACK", 100))))
                .containsExactly("  not in every run    packets: SYN, weir (ns)");
    }

    @Test
    void two_measurements_of_zero_have_a_ratio_of_one() throws IOException {
        assertThat(Comparison.lines(List.of(runResults("SYN", 0)), List.of(runResults("SYN", 0))))
                .containsExactly("  1.00  1.00 to 1.00  packets: SYN, weir (ns)");
    }

    @Test
    void each_goal_is_judged_by_its_median_over_all_rounds() throws IOException {
        List<JsonNode> reports = new ArrayList<>();
        for (double ratio : List.of(1.6, 1.1, 1.2)) {
            reports.add(report(Row.of("SYN", "ns", "weir", 100)
                    .withGoal(Goal.atMost("time", ratio, 1.25))
                    .withGoal(Goal.atLeast("rate", ratio, 1.5))));
        }

        assertThat(Comparison.goalLines(reports))
                .containsExactly(
                        "  packets: SYN: time 1.20, at most 1.25: reached (1.10 to 1.60)",
                        "  packets: SYN: rate 1.20, at least 1.50: NOT REACHED (1.10 to 1.60)");
    }

    /** Writes a benchmark report with one measurement, and parses it again. */
    private Map<Comparison.Metric, Double> runResults(String row, double nanos) throws IOException {
        return Comparison.medians(report(Row.of(row, "ns", "weir", nanos)));
    }

    private JsonNode report(Row row) throws IOException {
        Report report = new Report(Map.of());
        report.add(new Packets(), List.of(row), 1);
        return new ObjectMapper().readTree(report.write(directory).toFile());
    }
}
