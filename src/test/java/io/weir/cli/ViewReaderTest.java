package io.weir.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.weir.admin.routes.StatusRoutes;
import io.weir.admin.views.ClusterViews.ClusterView;
import io.weir.admin.views.TargetViews.CircuitView;
import io.weir.cli.render.TextFormat;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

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

    record Inner(String name, int size) {}

    record Outer(String firstName, Optional<Long> count, List<Inner> items, Inner inner, JsonNode raw, boolean last) {}

    @Test
    void text_and_tree_give_the_same_view_whatever_the_order_and_types_of_the_fields() throws IOException {
        String text = """
                {"last": true, "new": {"items": [1]}, "items": [{"size": 2, "name": "a"}, 5, [{}], {}],
                 "first-name": {"inner": 1}, "inner": null, "count": 7}""";
        Inner empty = new Inner("", 0);
        Outer expected = new Outer(
                "",
                Optional.of(7L),
                List.of(new Inner("a", 2), empty, empty, empty),
                empty,
                MissingNode.getInstance(),
                true);

        assertThat(ViewReader.read(json(text), Outer.class)).isEqualTo(expected);
        Outer streamed =
                CliJson.read(text.getBytes(StandardCharsets.UTF_8), json -> ViewReader.read(json, Outer.class));
        assertThat(streamed).isEqualTo(expected);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "7", "<html>", "{\"items\": [{", "{\"items\": [", "{\"last\": true"})
    void a_response_that_is_truncated_or_not_json_is_refused(String text) {
        assertThatIOException()
                .isThrownBy(() -> CliJson.read(
                        text.getBytes(StandardCharsets.UTF_8), json -> ViewReader.read(json, Outer.class)));
    }
}
