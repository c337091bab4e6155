package io.weir.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.admin.routes.StatusRoutes;
import io.weir.admin.views.ClusterViews.ClusterView;
import io.weir.admin.views.TargetViews.CircuitView;
import io.weir.admin.views.TargetViews.HealthView;
import io.weir.cli.render.TextFormat;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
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

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{}",
                "{'proxy-name':'a','targets':[{'target-id':'t','destination':'d','name':null,'status':'healthy'}]}",
                "{'targets':[{'since-ms':5000000000,'checked-by':['x','y'],'target-id':'t'},{}],'proxy-name':'a'}",
                "{'new':{'proxy-name':'b','more':[{}]},'proxy-name':'a','targets':[{'status':'ajar','down':true}]}",
                "{'proxy-name':7,'targets':[null,3,{'check-duration-ms':1.5}],'original-weights':null}"
            })
    void json_gives_the_same_record_whether_it_is_parsed_as_a_stream_or_a_tree(String singleQuotedJson)
            throws IOException {
        byte[] text = singleQuotedJson.replace('\'', '"').getBytes(StandardCharsets.UTF_8);
        JsonNode tree = new ObjectMapper().readTree(text);

        HealthView parsed =
                CliJson.read(new ByteArrayInputStream(text), parser -> ViewReader.parse(parser, HealthView.class));

        assertThat(parsed).isEqualTo(ViewReader.read(tree, HealthView.class));
        assertThat(CliJson.read(text)).isEqualTo(tree);
    }

    @Test
    void filtering_a_json_list_preserves_unknown_fields_and_unknown_enum_constants() throws IOException {
        JsonNode circuits =
                json("[{\"state\": \"half-open\", \"since-ms\": 7}, {\"state\": \"ajar\", \"colour\": [1]}]");
        assertThat(ViewReader.list(circuits, CircuitView.class))
                .extracting(circuit -> TextFormat.label(circuit.state()))
                .containsExactly("half-open", "?");
        assertThat(ViewReader.filter(
                        circuits,
                        CircuitView.class,
                        circuit -> circuit.sinceMs().isEmpty()))
                .containsExactly(circuits.get(1));
    }
}
