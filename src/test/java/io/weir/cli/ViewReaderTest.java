package io.weir.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.StatusRoutes;
import io.weir.admin.views.ClusterViews.ClusterView;
import io.weir.admin.views.TargetViews.CircuitView;
import io.weir.cli.render.TextFormat;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

/** Tests that the CLI can parse API responses from nodes of older and newer versions. */
class ViewReaderTest {

    private static JsonNode json(String text) throws IOException {
        return CliJson.read(text.getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void missing_fields_are_read_as_empty_values() throws IOException {
        StatusRoutes.StatusView status =
                ViewReader.read(json("{\"version\": \"1.0.0\", \"last-error\": null}"), StatusRoutes.StatusView.class);
        assertThat(status.version()).isEqualTo("1.0.0");
        assertThat(status.host()).isEmpty();
        assertThat(status.lastError()).isEmpty();
        assertThat(status.outages()).isEmpty();
        assertThat(ViewReader.read(json("{}"), ClusterView.class).sync().shadowsByOwner())
                .isEmpty();
    }

    @Test
    void filtering_a_json_list_preserves_unknown_fields_and_unknown_enum_constants() throws IOException {
        JsonNode circuits =
                json("[{\"state\": \"half-open\", \"since-ms\": 7}, {\"state\": \"ajar\", \"colour\": [1]}]");
        assertThat(ViewReader.list(circuits, CircuitView.class))
                .extracting(circuit -> TextFormat.word(circuit.state()))
                .containsExactly("half-open", "?");
        assertThat(ViewReader.filter(
                        circuits,
                        CircuitView.class,
                        circuit -> circuit.sinceMs().isEmpty()))
                .containsExactly(circuits.get(1));
    }
}
