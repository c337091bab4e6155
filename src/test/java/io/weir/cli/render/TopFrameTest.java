package io.weir.cli.render;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.TrafficRoutes.FailureView;
import io.weir.admin.routes.TrafficRoutes.TargetTrafficView;
import io.weir.cli.CliJson;
import io.weir.cli.ViewReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TopFrameTest {

    private static final String ROW = """
            {"proxy-name":"%s","target-id":"%s","effective-weight":50,"reason":"as configured","opened":%d,
             "volume":{"active":%d,"packets-to-target":%d,"bytes-to-target":%d,"packets-to-client":0,"bytes-to-client":0}}
            """;

    /**
     * Fake admin API responses at one point in time. {@code rows} has one JSON object per target, with the target's
     * health and traffic counters.
     */
    private record Sample(long seconds, JsonNode rows, List<FailureView> failures) {
        TrafficCounters traffic() {
            return new TrafficCounters(
                    seconds * 1_000_000_000,
                    new TrafficCounters.Response(ViewReader.list(rows, TargetTrafficView.class), failures));
        }
    }

    private static Sample sample(long seconds, String... rows) throws IOException {
        String json = "[" + String.join(",", rows) + "]";
        return new Sample(seconds, CliJson.read(json.getBytes(StandardCharsets.UTF_8)), List.of());
    }

    private static TopFrame frame(Sample previous, Sample current) {
        return TopFrame.between(
                ViewReader.list(current.rows(), TargetRow.class), previous.traffic(), current.traffic());
    }

    private static String row(String proxy, String target, int opened, int active, int packets, int bytes) {
        return String.format(Locale.ROOT, ROW, proxy, target, opened, active, packets, bytes);
    }

    private static TopFrame threeTargetFrame() throws IOException {
        return frame(
                sample(10, row("a", "t1", 0, 1, 0, 0), row("a", "t2", 0, 2, 0, 0), row("b", "t3", 0, 3, 0, 0)),
                sample(
                        12,
                        row("a", "t1", 20, 1, 10, 9000),
                        row("a", "t2", 10, 5, 40, 2),
                        row("b", "t3", 0, 3, 20, 4000)));
    }

    @ParameterizedTest
    @CsvSource({
        "NEW, false, t1 t2 t3",
        "NEW, true, t3 t2 t1",
        "ACTIVE, false, t2 t3 t1",
        "BYTES, false, t1 t3 t2",
        "PACKETS, false, t2 t3 t1",
        "TARGET, false, t1 t2 t3"
    })
    void rows_are_sorted_in_the_chosen_order(TopRow.Order order, boolean reversed, String targets) throws IOException {
        assertThat(threeTargetFrame().sorted(order, reversed).targets())
                .extracting(TopRow::targetId)
                .containsExactly(targets.split(" "));
    }

    @Test
    void a_rate_is_the_increase_of_a_counter_per_second() throws IOException {
        assertThat(threeTargetFrame().lines("head", TopRow.Order.NEW, false, 100, 24))
                .containsExactly(
                        "head",
                        "15 new/s, 9 active, 6.5 kB/s to targets, 0 B/s from them",
                        "",
                        "PROXY  TARGET  EFFECTIVE  NEW/s  FAIL/s  ACTIVE  PKT/s  TO B/s  FROM B/s  REASON",
                        "a      t1             50     10       0       1      5   4.5 k         0  as configured",
                        "a      t2             50      5       0       5     20       1         0  as configured",
                        "b      t3             50      0       0       3     10   2.0 k         0  as configured");
    }

    @Test
    void json_output_keeps_the_field_names_of_released_versions() throws IOException {
        TopFrame frame = frame(sampleWithFailures(10, 4, 1), sampleWithFailures(12, 18, 7));
        assertThat(CliJson.line(frame)).isEqualTo("""
                {"targets":[{"proxy-name":"a","target-id":"t1","effective-weight":50,"reason":"as configured","active":1,\
                "opened-per-sec":0.0,"failed-per-sec":7.0,"packets-per-sec":0.0,"bytes-to-target-per-sec":0.0,\
                "bytes-to-client-per-sec":0.0}],"failed-without-target-per-sec":{"b":3.0}}""");
    }

    /**
     * A failed connection is shown in the row of its target. If the connection failed before a target was chosen, it is
     * shown for the proxy.
     */
    @Test
    void failure_rates_are_shown_for_targets_and_for_proxies() throws IOException {
        TopFrame frame = frame(sampleWithFailures(10, 4, 1), sampleWithFailures(12, 18, 7));
        assertThat(frame.lines("head", TopRow.Order.NEW, false, 100, 24))
                .anyMatch(line -> line.matches("a +t1 +50 +0 +7 +1 .*"))
                .anyMatch(line -> line.contains("b: 3 failures/s before target selection"));
    }

    private static Sample sampleWithFailures(long seconds, int targetFailures, int noTargetFailures)
            throws IOException {
        return new Sample(
                seconds,
                sample(seconds, row("a", "t1", 0, 1, 0, 0)).rows(),
                List.of(
                        new FailureView("a", Optional.of("t1"), "refused", targetFailures - 1, ""),
                        new FailureView("a", Optional.of("t1"), "timeout", 1, ""),
                        new FailureView("b", Optional.empty(), "no_target", noTargetFailures, "")));
    }

    @Test
    void a_counter_reset_does_not_give_a_negative_rate() throws IOException {
        TopFrame frame = frame(sample(1, row("a", "t", 100, 0, 50, 50)), sample(2, row("a", "t", 3, 0, 5, 7)));
        assertThat(frame.targets().getFirst().openedPerSec()).isEqualTo(3);
        assertThat(frame.targets().getFirst().bytesToTargetPerSec()).isEqualTo(7);
    }

    @Test
    void a_target_that_two_proxies_use_is_shown_in_two_rows() throws IOException {
        String[] rows = {row("a", "t", 0, 4, 0, 0), row("a", "t", 0, 4, 0, 0), row("b", "t", 0, 3, 0, 0)};
        TopFrame frame = frame(sample(1, rows), sample(2, rows));
        assertThat(frame.targets()).hasSize(2);
        assertThat(frame.lines("", TopRow.Order.NEW, false, 80, 24).get(1)).contains(" 7 active");
    }

    @Test
    void output_is_cut_to_the_terminal_size() throws IOException {
        String[] rows = new String[100];
        for (int i = 0; i < rows.length; i++) {
            rows[i] = row("a-proxy-with-a-long-name", "[2001:db8::" + (100 + i) + "]:8080", i, i, i, i);
        }
        TopFrame frame = frame(sample(1, rows), sample(2, rows));
        List<String> lines = frame.lines("h".repeat(200), TopRow.Order.NEW, false, 40, 10);
        assertThat(lines).hasSize(10).allMatch(line -> line.length() <= 40);
        assertThat(lines.getLast()).isEqualTo("and 95 more");
        assertThat(frame.lines("head", TopRow.Order.NEW, false, 1, 1)).containsExactly("h");
    }
}
