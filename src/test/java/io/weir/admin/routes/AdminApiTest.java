package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.admin.server.AdminServer;
import java.net.http.HttpResponse;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the admin API over HTTP, with no API key configured. */
class AdminApiTest {

    private static final String API_PROXY = """
            {"name": "api", "listen": {"interfaces": ["eth0"], "address": "192.0.2.81", "port": 81, "protocols": ["tcp"]},
             "default-target": {"ip": "10.0.1.1", "port": 3000}}
            """;

    private final AdminFixture fixture = new AdminFixture();

    @AfterEach
    void stop() {
        fixture.close();
    }

    @Test
    void the_status_endpoint_reports_the_state_of_the_node() {
        JsonNode status = AdminFixture.json(fixture.get("/api/v1/status"));

        assertThat(status.path("running").asBoolean()).isTrue();
        assertThat(status.path("version").asText()).isEqualTo("1.2.3");
        assertThat(status.path("synchronised").asBoolean()).isTrue();
        assertThat(status.path("attached-interfaces"))
                .extracting(JsonNode::asText)
                .containsExactly("eth0");
        assertThat(status.path("proxies").asInt()).isEqualTo(1);
        assertThat(status.path("targets").asInt()).isEqualTo(3);
        assertThat(status.path("last-error").isNull()).isTrue();
        assertThat(status.at("/vips/0/instance").asText()).isEqualTo("clients");
        assertThat(status.at("/vips/0/role").asText()).isEqualTo("master");
    }

    @Test
    void a_proxy_is_added_shown_and_removed() {
        HttpResponse<String> added = fixture.post("/api/v1/proxies", API_PROXY);

        assertThat(added.statusCode()).isEqualTo(201);
        assertThat(added.headers().firstValue("Location")).contains("/api/v1/proxies/api");
        assertThat(AdminFixture.json(fixture.get("/api/v1/proxies/api"))).isEqualTo(AdminFixture.json(added));
        assertThat(fixture.operations.proxies().find("api")).isPresent();

        assertThat(fixture.delete("/api/v1/proxies/api").statusCode()).isEqualTo(200);
        assertThat(fixture.get("/api/v1/proxies/api").statusCode()).isEqualTo(404);
        assertThat(fixture.operations.proxies().find("api")).isEmpty();
    }

    @Test
    void a_proxy_can_be_read_from_the_config_endpoint_and_posted_back() {
        JsonNode proxyConfig =
                AdminFixture.json(fixture.get("/api/v1/config")).path("proxies").get(0);
        assertThat(AdminFixture.json(fixture.get("/api/v1/proxies/web")).path("config"))
                .isEqualTo(proxyConfig);

        fixture.delete("/api/v1/proxies/web");
        HttpResponse<String> response = fixture.post("/api/v1/proxies", proxyConfig.toString());

        assertThat(response.statusCode()).isEqualTo(201);
        assertThat(AdminFixture.json(fixture.get("/api/v1/config"))
                        .path("proxies")
                        .get(0))
                .isEqualTo(proxyConfig);
    }

    @Test
    void source_routes_are_added_changed_and_removed() {
        HttpResponse<String> added = fixture.post(
                "/api/v1/proxies/web/routes",
                "{\"source\": \"10.20.0.0/16\", \"target\": {\"ip\": \"10.0.0.5\", \"port\": 80}}");
        assertThat(added.statusCode()).isEqualTo(201);
        assertThat(AdminFixture.json(fixture.get("/api/v1/proxies/web/routes")).findValuesAsText("source"))
                .contains("192.168.0.0/16", "10.20.0.0/16");

        JsonNode replaced = AdminFixture.json(fixture.put(
                "/api/v1/proxies/web/routes/10.20.0.0%2F16/targets", "[{\"ip\": \"10.0.0.6\", \"port\": 80}]"));
        assertThat(replaced.path("targets").get(0).path("target-id").asText()).isEqualTo("10.0.0.6:80");

        assertThat(fixture.delete(added.headers().firstValue("Location").orElseThrow())
                        .statusCode())
                .isEqualTo(200);
        assertThat(fixture.delete("/api/v1/proxies/web/routes/192.168.0.0/16").statusCode())
                .isEqualTo(200);
        assertThat(AdminFixture.json(fixture.get("/api/v1/proxies/web/routes"))).isEmpty();
    }

    @Test
    void targets_of_a_proxy_are_replaced() {
        JsonNode proxy =
                AdminFixture.json(fixture.put("/api/v1/proxies/web/targets", "{\"ip\": \"10.0.0.9\", \"port\": 80}"));

        assertThat(proxy.path("targets").findValuesAsText("target-id")).containsExactly("10.0.0.9:80");
        assertThat(proxy.path("targets").get(0).path("effective-weight").asInt())
                .isEqualTo(100);
        assertThat(proxy.path("targets").get(0).path("reason").asText()).isEqualTo("as configured");
    }

    @Test
    void interfaces_are_attached_and_detached() {
        assertThat(fixture.post("/api/v1/interfaces", "{\"interfaces\": [\"eth1\"]}")
                        .statusCode())
                .isEqualTo(200);
        assertThat(AdminFixture.json(fixture.get("/api/v1/interfaces")).findValuesAsText("name"))
                .containsExactly("eth0", "eth1");
        assertThat(fixture.delete("/api/v1/interfaces/eth1").statusCode()).isEqualTo(200);
        assertThat(AdminFixture.json(fixture.get("/api/v1/interfaces")).findValuesAsText("name"))
                .doesNotContain("eth1");
    }

    @Test
    void statistics_can_be_enabled_through_the_api() {
        assertThat(fixture.put("/api/v1/statistics", "{\"enabled\": true}").statusCode())
                .isEqualTo(200);
        assertThat(AdminFixture.json(fixture.get("/api/v1/status"))
                        .path("stats-enabled")
                        .asBoolean())
                .isTrue();
    }

    @Test
    void source_and_backend_rate_limits_are_set_separately_but_deleted_together() {
        fixture.post("/api/v1/rate-limits/source", "{\"requests-per-sec\": 100, \"burst\": 200}");
        JsonNode limits = AdminFixture.json(
                fixture.post("/api/v1/rate-limits/backend", "{\"requests-per-sec\": 7, \"burst\": 9}"));

        assertThat(limits).isEqualTo(AdminFixture.json(fixture.get("/api/v1/rate-limits")));
        assertThat(limits.toString())
                .isEqualTo("{\"per-source\":{\"requests-per-sec\":100,\"burst\":200,\"count\":\"attempts\"},"
                        + "\"per-backend\":{\"requests-per-sec\":7,\"burst\":9,\"count\":\"attempts\"}}");
        assertThat(AdminFixture.json(fixture.get("/api/v1/config")).at("/settings/rate-limits"))
                .isEqualTo(limits);
        assertThat(AdminFixture.json(fixture.delete("/api/v1/rate-limits")).toString())
                .isEqualTo("{\"per-source\":null,\"per-backend\":null}");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            nullValues = "-",
            value = {
                "GET | /api/v1/nothing | - | 404 | unknown-path",
                "GET | /api/v1/cluster/leader | - | 404 | unknown-path",
                "GET | /api/v1/proxies/none | - | 404 | unknown-proxy",
                "DELETE | /api/v1/proxies/none | - | 404 | unknown-proxy",
                "DELETE | /api/v1/proxies/web/routes/10.9.0.0%2F16 | - | 404 | unknown-route",
                "DELETE | /api/v1/interfaces/eth9 | - | 404 | unknown-interface",
                "PUT | /api/v1/proxies | {} | 405 | method-not-allowed",
                "PATCH | /api/v1/status | {} | 405 | method-not-allowed",
                "POST | /api/v1/proxies | {\"name\" | 400 | malformed-json",
                "POST | /api/v1/proxies | {} {} | 400 | malformed-json",
                "POST | /api/v1/proxies | {} | 422 | invalid",
                "POST | /api/v1/proxies | [] | 422 | invalid",
                "POST | /api/v1/interfaces | {\"interfaces\": [\"eth1\"], \"more\": 1} | 422 | invalid",
                "POST | /api/v1/interfaces | {\"interfaces\": [\"eth9\"]} | 404 | unknown-interface",
                "PUT | /api/v1/statistics | {\"enabled\": \"yes\"} | 422 | invalid",
                "POST | /api/v1/rate-limits/source | {\"requests-per-sec\": 0, \"burst\": 1} | 422 | invalid",
                "POST | /api/v1/rate-limits/backend | {\"requests-per-sec\": 1} | 422 | invalid",
                "POST | /api/v1/rate-limits/source | {\"requests-per-sec\": null, \"burst\": 9} | 422 | invalid",
                "POST | /api/v1/rate-limits/target | {\"requests-per-sec\": 1, \"burst\": 1} | 404 | unknown-path",
                "PUT | /api/v1/proxies/web/targets | {\"host\": \"a.example\"} | 422 | invalid",
                "POST | /api/v1/proxies/web/sni-routes | {} | 422 | invalid"
            })
    void invalid_requests_get_a_status_and_an_error_code(
            String method, String path, String body, int status, String code) {
        HttpResponse<String> response = fixture.send(method, path, Optional.ofNullable(body));

        assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
        JsonNode error = AdminFixture.json(response);
        assertThat(error.path("code").asText()).isEqualTo(code);
        assertThat(error.path("error").asText()).isNotBlank();
        assertThat(error.path("details").isArray()).isTrue();
    }

    @Test
    void a_duplicate_proxy_name_and_a_listener_conflict_have_different_error_codes() {
        fixture.post("/api/v1/proxies", API_PROXY);
        assertThat(AdminFixture.json(fixture.post("/api/v1/proxies", API_PROXY))
                        .path("code")
                        .asText())
                .isEqualTo("duplicate-name");
        HttpResponse<String> conflict = fixture.post("/api/v1/proxies", API_PROXY.replace("\"api\"", "\"other\""));
        assertThat(conflict.statusCode()).isEqualTo(409);
        assertThat(AdminFixture.json(conflict).path("code").asText()).isEqualTo("listener-conflict");
    }

    @Test
    void every_error_in_a_body_is_reported_with_its_path() {
        JsonNode error = AdminFixture.json(fixture.post("/api/v1/proxies", """
                {"name": "api", "listen": {"interfaces": ["eth0"], "port": 0, "protocols": ["sctp"]},
                 "default-target": [{"ip": "10.0.0.1", "port": 80, "weight": 50}, {"ip": "10.0.0.x", "port": 80, "weight": 50}],
                 "sesion-persistence": true}
                """));

        assertThat(error.path("details").findValuesAsText("path"))
                .contains("listen.port", "listen.protocols[0]", "default-target[1].ip", "sesion-persistence");
    }

    @Test
    void a_kernel_error_returns_503_and_makes_the_node_unready() {
        assertThat(fixture.get("/ready").statusCode()).isEqualTo(200);
        fixture.dataplane.failsWrite = _ -> true;
        fixture.dataplane.failureMessage = _ -> "no memory";

        HttpResponse<String> response = fixture.post("/api/v1/proxies", API_PROXY);

        assertThat(response.statusCode()).isEqualTo(503);
        assertThat(response.headers().firstValue("Retry-After")).isPresent();
        assertThat(AdminFixture.json(response).path("error").asText()).contains("no memory");
        assertThat(fixture.get("/ready").statusCode()).isEqualTo(503);
        assertThat(fixture.get("/health").statusCode()).isEqualTo(200);
    }

    @Test
    void a_node_waiting_for_its_first_health_checks_is_alive_but_not_ready() {
        fixture.firstChecks = Optional.of("the first health checks have no results yet");

        HttpResponse<String> ready = fixture.get("/ready");

        assertThat(ready.statusCode()).isEqualTo(503);
        assertThat(ready.body()).contains("the first health checks have no results yet");
        assertThat(fixture.get("/health").statusCode()).isEqualTo(200);
    }

    @Test
    void the_api_supports_the_HEAD_and_OPTIONS_methods() {
        HttpResponse<String> head = fixture.send("HEAD", "/api/v1/status", Optional.empty());
        assertThat(head.statusCode()).isEqualTo(200);
        assertThat(head.body()).isEmpty();
        assertThat(fixture.send("HEAD", "/api/v1/proxies/none", Optional.empty())
                        .statusCode())
                .isEqualTo(404);

        HttpResponse<String> options = fixture.send("OPTIONS", "/api/v1/proxies", Optional.empty());
        assertThat(options.statusCode()).isEqualTo(204);
        assertThat(options.headers().firstValue("Allow")).contains("GET, HEAD, OPTIONS, POST");
        assertThat(fixture.put("/api/v1/proxies", "{}").headers().firstValue("Allow"))
                .contains("GET, HEAD, OPTIONS, POST");
    }

    @Test
    void the_api_refuses_a_wrong_content_type_and_oversized_or_deeply_nested_bodies() {
        assertThat(fixture.post("/api/v1/proxies", API_PROXY, "Content-Type", "text/plain")
                        .statusCode())
                .isEqualTo(415);
        assertThat(fixture.post("/api/v1/proxies", "[" + " ".repeat(5 << 20) + "]")
                        .statusCode())
                .isEqualTo(413);
        assertThat(fixture.post("/api/v1/proxies", "[".repeat(2000)).statusCode())
                .isEqualTo(400);
    }

    @Test
    void the_admin_api_fails_to_start_if_its_port_is_in_use() {
        int port = Integer.parseInt(fixture.admin.url().replaceFirst(".*:", ""));
        var settings = new io.weir.model.AdminApi(
                true,
                AdminFixture.NO_AUTH.bind(),
                port,
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty());

        assertThatThrownBy(() -> AdminServer.start(settings, fixture.node()))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageStartingWith(
                        "the admin API cannot listen on 127.0.0.1:" + port + ": Address already in use");
    }
}
