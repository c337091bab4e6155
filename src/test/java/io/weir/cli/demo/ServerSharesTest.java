package io.weir.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.cli.CommandFailure;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ServerSharesTest {

    private static final Map<String, Integer> WEIGHTS = Map.of("web-1", 50, "web-2", 30, "web-3", 20);

    @ParameterizedTest
    @CsvSource({
        "500, 300, 200, true",
        "520, 290, 190, true",
        "334, 333, 333, false",
        "500, 500, 0, false",
        "0, 0, 0, false"
    })
    void the_demo_check_passes_only_if_servers_answer_in_proportion_to_their_weights(
            int first, int second, int third, boolean matchesWeights) {
        List<String> lines = List.of("web-1 " + first, "web-2 " + second, "web-3 " + third);
        assertThat(ServerShares.parse(lines, WEIGHTS).followsWeights()).isEqualTo(matchesWeights);
    }

    @Test
    void a_server_that_never_answered_has_a_traffic_share_of_zero() {
        ServerShares distribution = ServerShares.parse(List.of("web-1 10"), WEIGHTS);
        assertThat(distribution.counts()).containsEntry("web-2", 0).containsEntry("web-3", 0);
        assertThat(distribution.shares()).isEqualTo("   100.0     0.0     0.0");
    }

    @Test
    void server_names_and_traffic_percentages_are_printed_in_aligned_columns() {
        assertThat(ServerShares.headings(WEIGHTS)).isEqualTo("   web-1   web-2   web-3");
        assertThat(new ServerShares(WEIGHTS, WEIGHTS).shares()).isEqualTo("    50.0    30.0    20.0");
    }

    @Test
    void the_demo_fails_if_a_result_line_names_an_unknown_server() {
        assertThatThrownBy(() -> ServerShares.parse(List.of("refused 10"), WEIGHTS))
                .isInstanceOf(CommandFailure.class)
                .hasMessageContaining("refused 10");
    }
}
