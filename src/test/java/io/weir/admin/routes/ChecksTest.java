package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import io.weir.admin.AdminFixture;
import io.weir.model.Endpoint;
import io.weir.stats.Distribution;
import io.weir.stats.Latencies.TargetLatencies;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the admin API endpoints for on-demand health checks and for target latencies. */
class ChecksTest {

    private final AdminFixture fixture = new AdminFixture();
    private final HttpServer server = startServer();

    private static HttpServer startServer() {
        try {
            HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
            server.createContext("/health", exchange -> {
                exchange.sendResponseHeaders(204, -1);
                exchange.close();
            });
            server.createContext("/by-host", exchange -> {
                boolean hostMatches =
                        "app.example".equals(exchange.getRequestHeaders().getFirst("Host"));
                exchange.sendResponseHeaders(hostMatches ? 204 : 404, -1);
                exchange.close();
            });
            server.start();
            return server;
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @AfterEach
    void stop() {
        server.stop(0);
        fixture.close();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                ", \"timeout-ms\": 3000                      | true",
                ", \"type\": \"tcp\"                         | true",
                ", \"type\": \"http\"                        | true",
                ", \"type\": \"http\", \"expected-codes\": [200] | false",
                ", \"type\": \"http\", \"path\": \"/none\"     | false",
                ", \"type\": \"http\", \"host\": \"app.example\", \"path\": \"/by-host\" | true",
                ", \"type\": \"http\", \"host\": \"app.example:80\", \"path\": \"/by-host\" | false",
                ", \"port\": 1                                | false",
                ", \"timeout-ms\": 60000, \"verify-tls\": true, \"interval-ms\": 60000, \"healthy-threshold\": 1 | true",
                ", \"type\": \"https\"                       | false"
            })
    void an_on_demand_health_check_accepts_any_address_and_custom_options(String options, boolean passes) {
        String target = "127.0.0.1:" + server.getAddress().getPort();
        var response = fixture.post("/api/v1/checks", "{\"target\": \"" + target + "\"" + options + "}");
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        JsonNode check = AdminFixture.json(response);
        assertThat(check.path("made").asBoolean()).isTrue();
        assertThat(check.path("success").asBoolean()).as(response.body()).isEqualTo(passes);
        assertThat(check.path("latency-ms").asDouble()).isPositive();
        assertThat(check.path("message").asText()).isNotBlank();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{}                                                          | target",
                "{\"target\": \"web\"}                                       | target",
                "{\"target\": \"127.0.0.1:1\", \"type\": \"ftp\"}            | type",
                "{\"target\": \"127.0.0.1:1\", \"path\": \"health\"}         | path",
                "{\"target\": \"127.0.0.1:1\", \"timeout-ms\": 99}           | timeout-ms",
                "{\"target\": \"127.0.0.1:1\", \"expected-codes\": [99]}     | expected-codes[0]",
                "{\"target\": \"127.0.0.1:1\", \"expected-codes\": []}       | expected-codes",
                "{\"target\": \"127.0.0.1:1\", \"type\": \"none\"}           | type",
                "{\"target\": \"127.0.0.1:1\", \"port\": 0}                  | port",
                "{\"target\": \"127.0.0.1:1\", \"host\": \"a b\"}            | host",
                "{\"target\": \"127.0.0.1:1\", \"prot\": 80}                 | prot"
            })
    void an_invalid_check_is_refused_with_the_json_path_of_the_bad_field(String body, String path) {
        var response = fixture.post("/api/v1/checks", body);
        assertThat(response.statusCode()).as(response.body()).isEqualTo(422);
        assertThat(AdminFixture.json(response).path("details").findValuesAsText("path"))
                .contains(path);
    }

    @Test
    void an_on_demand_check_can_use_the_health_check_settings_of_a_proxy() {
        String target = "127.0.0.1:" + server.getAddress().getPort();
        String check = "{\"type\": \"http\", \"path\": \"/by-host\", \"host\": \"app.example\"}";
        String proxy = "{\"name\": \"own\", \"listen\": {\"interfaces\": [\"eth0\"], \"port\": 81}, \"default-target\":"
                + " {\"ip\": \"127.0.0.1\", \"port\": " + server.getAddress().getPort() + ", \"health-check\": " + check
                + "}}";
        assertThat(fixture.post("/api/v1/proxies", proxy).statusCode()).isEqualTo(201);

        var asConfigured = fixture.post("/api/v1/checks", "{\"proxy\": \"own\", \"target\": \"" + target + "\"}");
        assertThat(AdminFixture.json(asConfigured).path("message").asText()).isEqualTo("HTTP 204");
        var withOtherHost = fixture.post(
                "/api/v1/checks", "{\"proxy\": \"own\", \"target\": \"" + target + "\", \"host\": \"b.example\"}");
        assertThat(AdminFixture.json(withOtherHost).path("message").asText()).isEqualTo("HTTP 404");
        var unknownTarget = fixture.post("/api/v1/checks", "{\"proxy\": \"own\", \"target\": \"10.9.9.9:1\"}");
        assertThat(unknownTarget.statusCode()).as(unknownTarget.body()).isEqualTo(404);
    }

    @Test
    void latencies_are_reported_per_target() {
        assertThat(AdminFixture.json(fixture.get("/api/v1/latencies"))).isEmpty();
        fixture.latencies.put(
                Endpoint.parse("10.0.0.1:8080"),
                new TargetLatencies(
                        new Distribution(
                                List.of(new Distribution.Bucket(Duration.ofNanos(250_000), 3)),
                                4,
                                Duration.ofMillis(2)),
                        new Distribution(List.of(), 0, Duration.ZERO)));

        JsonNode latencies = AdminFixture.json(fixture.get("/api/v1/latencies")).get(0);

        assertThat(latencies.path("target-id").asText()).isEqualTo("10.0.0.1:8080");
        JsonNode handshake = latencies.path("handshake");
        assertThat(handshake.path("count").asLong()).isEqualTo(4);
        assertThat(handshake.path("sum-ms").asDouble()).isEqualTo(2);
        assertThat(handshake.path("buckets").get(0).path("up-to-ms").asDouble()).isEqualTo(0.25);
        assertThat(handshake.path("buckets").get(0).path("count").asLong()).isEqualTo(3);
        assertThat(latencies.path("duration").path("count").asLong()).isZero();
    }
}
