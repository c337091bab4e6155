package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the connection endpoints of the admin API. Each test starts with five connections to each of two targets. */
class ConnectionsApiTest {

    private final AdminFixture fixture = new AdminFixture();

    @BeforeEach
    void addFlows() {
        fixture.flows.add(10);
    }

    @AfterEach
    void stop() {
        fixture.close();
    }

    @Test
    void paging_returns_every_connection_once() {
        List<String> clients = new ArrayList<>();
        String cursorParameter = "";
        do {
            JsonNode page = AdminFixture.json(fixture.get("/api/v1/connections?limit=4" + cursorParameter));
            assertThat(page.path("connections").size()).isLessThanOrEqualTo(4);
            clients.addAll(page.path("connections").findValuesAsText("client"));
            cursorParameter = page.path("next").isNull()
                    ? ""
                    : "&after=" + page.path("next").asText();
        } while (!cursorParameter.isEmpty());
        assertThat(clients).doesNotHaveDuplicates().hasSize(10);
    }

    @Test
    void the_compact_connection_list_abbreviates_similar_rows_and_keeps_the_paging_cursor() {
        JsonNode full = AdminFixture.json(fixture.get("/api/v1/connections?limit=6"));
        JsonNode compact = AdminFixture.json(fixture.get("/api/v1/connections/compact?limit=6"));

        // An abbreviated row is a JSON array. Its first element is the index of a similar, earlier row.
        assertThat(compact.path("connections"))
                .hasSize(6)
                .filteredOn(JsonNode::isArray)
                .extracting(row -> row.path(0).asInt())
                .containsExactly(1, 1);
        assertThat(compact.path("next")).isEqualTo(full.path("next"));
        assertThat(fixture.get("/api/v1/connections/compact?limit=3001").statusCode())
                .isEqualTo(422);
    }

    @Test
    void filters_select_the_matching_connections() {
        assertThat(AdminFixture.json(fixture.get("/api/v1/connections/count"))
                        .path("count")
                        .asInt())
                .isEqualTo(10);
        assertThat(AdminFixture.json(fixture.get("/api/v1/connections/count?target=10.0.0.1:8080"))
                        .path("count")
                        .asInt())
                .isEqualTo(5);
        assertThat(AdminFixture.json(fixture.get("/api/v1/connections/count?client=198.51.100.1"))
                        .path("count")
                        .asInt())
                .isEqualTo(1);
        assertThat(AdminFixture.json(fixture.get("/api/v1/connections/count?protocol=udp"))
                        .path("count")
                        .asInt())
                .isZero();
        assertThat(AdminFixture.json(fixture.get("/api/v1/connections/count?protocol=TCP"))
                        .path("count")
                        .asInt())
                .isEqualTo(10);
    }

    @Test
    void the_stats_endpoint_sums_the_connections_and_their_traffic() {
        JsonNode stats = AdminFixture.json(fixture.get("/api/v1/connections/stats"));
        assertThat(stats.path("total-connections").asInt()).isEqualTo(10);
        assertThat(stats.path("total-bytes-forward").asInt()).isEqualTo(1000);
        assertThat(stats.path("total-packets-reverse").asInt()).isEqualTo(20);
        assertThat(stats.at("/by-state/established").asInt()).isEqualTo(10);
    }

    @Test
    void deleting_all_connections_requires_an_explicit_flag() {
        assertThat(fixture.delete("/api/v1/connections").statusCode()).isEqualTo(422);
        assertThat(fixture.flows.table).hasSize(10);
        assertThat(AdminFixture.json(fixture.delete("/api/v1/connections?target=10.0.0.2:8080"))
                        .path("ended")
                        .asInt())
                .isEqualTo(5);
        assertThat(AdminFixture.json(fixture.delete("/api/v1/connections?all=true"))
                        .path("ended")
                        .asInt())
                .isEqualTo(5);
        assertThat(fixture.flows.table).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"limit=0", "limit=1001", "limit=x", "after=x", "target=x", "client=x", "protocol=x", "state=x"})
    void an_invalid_query_is_refused(String query) {
        assertThat(fixture.get("/api/v1/connections?" + query).statusCode()).isEqualTo(422);
    }
}
