package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.testing.FakeCluster;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the cluster endpoints of the admin API. */
class ClusterApiTest {

    private final AdminFixture fixture = new AdminFixture();

    @AfterEach
    void stop() {
        fixture.close();
    }

    private JsonNode get(String path) {
        return AdminFixture.json(fixture.get("/api/v1/cluster/" + path));
    }

    @Test
    void a_standalone_node_reports_clustering_as_disabled_and_refuses_a_sync_request() {
        assertThat(get("status").path("status").asText()).isEqualTo("disabled");
        assertThat(get("status").path("node-id").isNull()).isTrue();
        assertThat(get("status").path("cluster-size").asInt()).isZero();
        assertThat(get("nodes")).isEmpty();
        assertThat(get("sync").path("peers")).isEmpty();

        HttpResponse<String> response = fixture.post("/api/v1/cluster/sync", "");
        assertThat(response.statusCode()).isEqualTo(409);
        assertThat(response.body()).contains("this node is in no cluster: write :cluster {:enabled true}");
    }

    @Test
    void a_node_is_not_ready_until_it_has_the_connections_of_its_peers() {
        fixture.cluster.setNotReadyReason("the connections of lb-2 are not synchronised yet");
        HttpResponse<String> response = fixture.get("/ready");
        assertThat(response.statusCode()).isEqualTo(503);
        assertThat(response.body()).contains("not-ready", "the connections of lb-2 are not synchronised yet");
    }

    @Test
    void the_status_reports_the_node_id_cluster_size_and_counters() {
        fixture.cluster.join();
        JsonNode status = get("status");
        assertThat(status.path("status").asText()).isEqualTo("running");
        assertThat(status.path("node-id").asText()).isEqualTo("lb-1");
        assertThat(status.path("cluster-size").asInt()).isEqualTo(3);
        assertThat(status.at("/nodes/alive").asInt()).isEqualTo(3);
        assertThat(status.at("/nodes/dead").asInt()).isZero();
        assertThat(status.at("/seeds/0").asText()).isEqualTo("10.0.0.12:7946");
        assertThat(status.path("insecure").asBoolean()).isTrue();
        assertThat(status.at("/facts/known").asInt()).isEqualTo(7);
        assertThat(status.at("/facts/gossip-lost").asInt()).isEqualTo(10);
        assertThat(status.at("/sync/lag-p99-ms").asDouble()).isEqualTo(7);
        assertThat(status.at("/sync/unprotected").asInt()).isEqualTo(3);
        assertThat(status.at("/sync/promoted").asInt()).isEqualTo(5);
        assertThat(status.at("/sync/shadows-by-owner/lb-2").asInt()).isEqualTo(40);
        assertThat(status.at("/refused/wrong_key").asInt()).isEqualTo(2);
        assertThat(status.at("/without-forward-secrecy/0").asText()).isEqualTo("lb-3");
    }

    @Test
    void each_node_is_listed_with_its_state_and_replicated_connections() {
        fixture.cluster.join();
        JsonNode nodes = get("nodes");
        assertThat(nodes.fieldNames()).toIterable().containsExactly("lb-1", "lb-2", "lb-3");
        assertThat(nodes.at("/lb-1/self").asBoolean()).isTrue();
        assertThat(nodes.at("/lb-2/state").asText()).isEqualTo("alive");
        assertThat(nodes.at("/lb-2/shadows").asInt()).isEqualTo(40);
        assertThat(nodes.at("/lb-2/in-sync").asBoolean()).isTrue();
        assertThat(nodes.at("/lb-2/since-ms").asInt()).isEqualTo(90_000);
        assertThat(nodes.at("/lb-3/in-sync").asBoolean()).isFalse();
    }

    @Test
    void the_sync_state_is_reported_per_peer() {
        fixture.cluster.join();
        JsonNode sync = get("sync");
        assertThat(sync.path("in-sync").asBoolean()).isFalse();
        assertThat(sync.at("/peers/lb-2/told").asBoolean()).isTrue();
        assertThat(sync.at("/peers/lb-3/linked").asBoolean()).isFalse();
        assertThat(sync.at("/peers/lb-3/facts-drawn").asBoolean()).isFalse();
        assertThat(sync.path("peers").has("lb-1")).isFalse();
    }

    @ParameterizedTest
    @MethodSource("targetStates")
    void the_api_can_broadcast_the_state_of_a_target(String body, Decision decision) {
        String target = "\"proxy\": \"web\", \"target\": \"10.0.0.1:8080\", ";
        HttpResponse<String> response = fixture.post("/api/v1/cluster/broadcast", "{" + target + body + "}");
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        assertThat(fixture.cluster.broadcasts).containsExactly(decision);
    }

    static Stream<Arguments> targetStates() {
        ProxyTarget target = new ProxyTarget("web", Endpoint.of("10.0.0.1", 8080));
        return Stream.of(
                arguments("\"fact\": \"healthy\"", new Decision.Checked(target, true, "")),
                arguments("\"fact\": \"unhealthy\"", new Decision.Checked(target, false, "set manually")),
                arguments("\"fact\": \"unhealthy\", \"why\": \"disk\"", new Decision.Checked(target, false, "disk")),
                arguments("\"fact\": \"unchecked\"", new Decision.Unchecked(target)),
                arguments("\"fact\": \"circuit-open\"", new Decision.Opened(target, true, "set manually")),
                arguments("\"fact\": \"circuit-closed\"", new Decision.Closed(target)),
                arguments("\"fact\": \"drained\"", new Decision.Drained(target, Duration.ofSeconds(30))),
                arguments(
                        "\"fact\": \"drained\", \"timeout-ms\": 5000",
                        new Decision.Drained(target, Duration.ofSeconds(5))),
                arguments("\"fact\": \"undrained\"", new Decision.Undrained(target)));
    }

    @Test
    void an_invalid_target_state_is_not_broadcast() {
        String target = "{\"proxy\": \"web\", \"target\": \"10.0.0.1:8080\", ";
        assertThat(fixture.post("/api/v1/cluster/broadcast", target + "\"fact\": \"odd\"}")
                        .statusCode())
                .isEqualTo(422);
        assertThat(fixture.post("/api/v1/cluster/broadcast", target.replace("web", "none") + "\"fact\": \"healthy\"}")
                        .statusCode())
                .isEqualTo(404);
        assertThat(fixture.cluster.broadcasts).isEmpty();
    }

    @Test
    void a_cluster_sync_request_reports_which_peers_are_still_out_of_sync() {
        fixture.cluster.join();
        JsonNode result = AdminFixture.json(fixture.post("/api/v1/cluster/sync", ""));
        assertThat(result.path("success").asBoolean()).isTrue();
        assertThat(result.path("message").asText()).isEqualTo("target state and connections: in sync with lb-2, lb-3");

        fixture.cluster.setLaggingPeers(FakeCluster.THIRD);
        JsonNode timedOutResult = AdminFixture.json(fixture.post("/api/v1/cluster/sync", ""));
        assertThat(timedOutResult.path("success").asBoolean()).isFalse();
        assertThat(timedOutResult.path("message").asText())
                .isEqualTo("target state and connections: in sync with lb-2; not in sync after 20 s with lb-3");
    }

    @Test
    void a_cluster_sync_request_fails_if_a_peer_dies_during_the_sync() {
        fixture.cluster.join();
        fixture.cluster.setDeadPeers(FakeCluster.THIRD);
        JsonNode result = AdminFixture.json(fixture.post("/api/v1/cluster/sync", ""));

        assertThat(result.path("success").asBoolean()).isFalse();
        assertThat(result.path("message").asText())
                .isEqualTo("target state and connections: in sync with lb-2; left or died during the sync: lb-3");
    }
}
