package io.weir.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the Prometheus alert rules and the Grafana dashboard that ship with Weir. */
class MonitoringFilesTest {

    private static final Path RULES = Path.of("packaging/prometheus/weir.rules.yml");
    private static final Path RULE_TESTS = Path.of("packaging/prometheus/weir.test.yml");
    private static final Path DASHBOARD = Path.of("packaging/grafana/weir.json");

    @Test
    void every_alert_rule_is_covered_by_a_passing_promtool_test() throws IOException {
        Run.command("promtool", "test", "rules", RULE_TESTS.toString());
        assertThat(findAll("alertname=\"(\\w+)\"", Files.readString(RULE_TESTS)))
                .as("the alerts that fire in the first test")
                .isEqualTo(findAll("- alert: (\\w+)", Files.readString(RULES)));
    }

    @Test
    void the_dashboard_queries_are_valid_promql(@TempDir Path directory) throws IOException {
        List<String> queries = queries();
        assertThat(queries).hasSizeGreaterThan(5);
        Path rules = directory.resolve("dashboard.yml");
        Files.writeString(
                rules,
                "groups:\n- name: dashboard\n  rules:\n"
                        + IntStream.range(0, queries.size())
                                .mapToObj(i -> "  - record: query" + i + "\n    expr: |\n      "
                                        + queries.get(i).replace("$__rate_interval", "1m") + "\n")
                                .collect(Collectors.joining()));
        Run.command("promtool", "check", "rules", rules.toString());
    }

    @Test
    void the_alerts_and_the_dashboard_use_only_existing_metrics() throws IOException {
        Set<String> documented = findAll("`(lb_\\w+)`", Files.readString(Path.of("docs/metrics.md")));
        assertThat(documented)
                .containsAll(findAll("\\b(lb_\\w+)", Files.readString(RULES)))
                .containsAll(findAll("\\b(lb_\\w+)", String.join("\n", queries())));
    }

    private static List<String> queries() throws IOException {
        JsonNode dashboard = new ObjectMapper().readTree(DASHBOARD.toFile());
        return dashboard.findValuesAsText("expr");
    }

    private static Set<String> findAll(String pattern, String text) {
        return Stream.of(text)
                .flatMap(all -> Pattern.compile(pattern).matcher(all).results())
                .map(match -> match.group(1))
                .collect(Collectors.toSet());
    }
}
