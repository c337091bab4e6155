package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the admin API endpoints for target health, draining and circuit breakers. */
class TargetsTest {

    private final AdminFixture fixture = new AdminFixture();

    @AfterEach
    void stop() {
        fixture.close();
    }

    private List<Integer> effectiveWeights() {
        JsonNode health = AdminFixture.json(fixture.get("/api/v1/health/web"));
        return health.path("effective-weights")
                .valueStream()
                .map(JsonNode::asInt)
                .toList();
    }

    @Test
    void forcing_a_target_down_removes_its_weight_until_the_override_is_released() {
        JsonNode health =
                AdminFixture.json(fixture.put("/api/v1/health/web/10.0.0.1:8080", "{\"status\": \"unhealthy\"}"));

        assertThat(health.path("original-weights").valueStream().map(JsonNode::asInt))
                .containsExactly(70, 30, 100);
        assertThat(effectiveWeights()).containsExactly(0, 100, 100);
        JsonNode target = health.path("targets").get(0);
        assertThat(target.path("target-id").asText()).isEqualTo("10.0.0.1:8080");
        assertThat(target.path("status").asText()).isEqualTo("unknown");
        assertThat(target.path("forced").asBoolean(true)).isFalse();
        assertThat(target.path("reason").asText()).isEqualTo("administratively down");
        assertThat(target.path("reason-kind").asText()).isEqualTo("excluded");
        assertThat(target.path("cause").asText()).isEqualTo("administratively-down");

        fixture.put("/api/v1/health/web/10.0.0.1:8080", "{\"status\": \"auto\"}");
        assertThat(effectiveWeights()).containsExactly(70, 30, 100);
    }

    @Test
    void a_drained_target_has_weight_zero_until_the_drain_is_cancelled() {
        HttpResponse<String> response =
                fixture.post("/api/v1/drains", "{\"target\": \"10.0.0.2:8080\", \"timeout-ms\": 5000}");

        assertThat(response.statusCode()).isEqualTo(201);
        String location = response.headers().firstValue("Location").orElseThrow();
        JsonNode drain = AdminFixture.json(fixture.get(location)).get(0);
        assertThat(drain.path("target-id").asText()).isEqualTo("10.0.0.2:8080");
        assertThat(drain.path("proxy-name").asText()).isEqualTo("web");
        assertThat(drain.path("status").asText()).isIn("draining", "completed");
        assertThat(drain.path("timeout-ms").asInt()).isEqualTo(5000);
        assertThat(effectiveWeights()).containsExactly(100, 0, 100);

        assertThat(fixture.delete(location).statusCode()).isEqualTo(200);
        assertThat(effectiveWeights()).containsExactly(70, 30, 100);
    }

    @Test
    void a_circuit_breaker_can_be_opened_and_closed_manually() {
        assertThat(fixture.send("POST", "/api/v1/circuits/10.0.0.1:8080/open", Optional.empty())
                        .statusCode())
                .isEqualTo(200);
        assertThat(effectiveWeights()).containsExactly(0, 100, 100);
        JsonNode circuit = AdminFixture.json(fixture.get("/api/v1/circuits")).get(0);
        assertThat(circuit.path("state").asText()).isEqualTo("open");
        assertThat(circuit.path("held").asBoolean()).isTrue();

        fixture.send("POST", "/api/v1/circuits/10.0.0.1:8080/reset", Optional.empty());
        assertThat(AdminFixture.json(fixture.get("/api/v1/circuits"))
                        .get(0)
                        .path("state")
                        .asText())
                .isEqualTo("closed");
    }

    @Test
    void the_pool_summary_includes_open_circuit_breakers() {
        assertThat(AdminFixture.json(fixture.get("/api/v1/pools")).path("circuits"))
                .isEmpty();
        fixture.send("POST", "/api/v1/circuits/10.0.0.1:8080/open", Optional.empty());

        JsonNode summary = AdminFixture.json(fixture.get("/api/v1/pools"));

        assertThat(summary.path("circuits").findValuesAsText("target-id")).containsExactly("10.0.0.1:8080");
        assertThat(summary.path("pools").findValuesAsText("effective-weight")).containsExactly("0", "100", "100");
        assertThat(summary.at("/pools/1/source").asText()).isEqualTo("192.168.0.0/16");
        assertThat(summary.at("/pools/1/targets/0/target-id").asText()).isEqualTo("10.0.0.3:8080");
    }

    @Test
    void the_health_view_lists_the_peers_that_check_a_target() {
        fixture.checkingPeers.put(
                new ProxyTarget("web", Endpoint.parse("10.0.0.1:8080")),
                Set.of(new NodeId("lb-3"), new NodeId("lb-2")));
        JsonNode targets = AdminFixture.json(fixture.get("/api/v1/health/web")).path("targets");

        assertThat(targets.get(0).path("checked-here").asBoolean(true)).isFalse();
        assertThat(targets.get(0).path("checked-by").valueStream().map(JsonNode::asText))
                .containsExactly("lb-2", "lb-3");
        assertThat(targets.get(1).path("checked-by")).isEmpty();
    }

    @Test
    void a_health_check_or_dns_lookup_can_be_run_on_demand() {
        JsonNode check =
                AdminFixture.json(fixture.send("POST", "/api/v1/health/web/10.0.0.1:8080/check", Optional.empty()));
        assertThat(check.path("success").asBoolean()).isTrue();
        assertThat(check.path("latency-ms").asDouble()).isEqualTo(3.0);
        JsonNode lookup = AdminFixture.json(fixture.send("POST", "/api/v1/dns/app.example/resolve", Optional.empty()));
        assertThat(lookup.path("addresses").get(0).asText()).isEqualTo("10.0.0.1");
        assertThat(lookup.path("last-error").asText()).isEqualTo("timeout");
        assertThat(fixture.send("POST", "/api/v1/dns/none.example/resolve", Optional.empty())
                        .statusCode())
                .isEqualTo(404);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "GET | /api/v1/health/none | | 404",
                "PUT | /api/v1/health/web/10.9.9.9:1 | {\"status\": \"unhealthy\"} | 404",
                "PUT | /api/v1/health/web/10.0.0.1:8080 | {\"status\": \"ill\"} | 422",
                "PUT | /api/v1/health/web/nonsense | {\"status\": \"healthy\"} | 422",
                "POST | /api/v1/drains | {\"target\": \"10.9.9.9:1\"} | 404",
                "POST | /api/v1/drains | {\"target\": \"10.0.0.1:8080\", \"proxy\": \"none\"} | 404",
                "POST | /api/v1/drains | {\"timeout-ms\": 5} | 422",
                "GET | /api/v1/drains/10.0.0.1:8080 | | 404",
                "DELETE | /api/v1/drains/10.0.0.1:8080 | | 409",
                "POST | /api/v1/circuits/10.9.9.9:1/open | | 404",
                "POST | /api/v1/circuits/%5Bfe80::1%25eth0%5D:80/open | | 404",
                "POST | /api/v1/circuits/10.0.0.1:8080/explode | | 404",
            })
    void invalid_target_requests_are_refused_and_change_no_weight(String method, String path, String body, int status) {
        HttpResponse<String> response = fixture.send(method, path, Optional.ofNullable(body));
        assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
        assertThat(effectiveWeights()).containsExactly(70, 30, 100);
    }
}
