package io.weir.admin.openapi;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.admin.HiddenSecrets;
import io.weir.admin.routes.Route;
import io.weir.admin.routes.RouteTable;
import io.weir.admin.routes.Shape;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Desired;
import io.weir.testing.Seed;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Sends random requests to the admin API. No request may cause an internal error, and a refused request must change
 * nothing. Every response must match the OpenAPI document.
 */
class FuzzTest {

    private static final int REQUESTS = 1500;

    private static final List<String> METHODS = List.of(
            "GET", "GET", "POST", "POST", "POST", "PUT", "PUT", "DELETE", "DELETE", "PATCH", "OPTIONS", "HEAD", "BREW");
    private static final List<String> PATH_VALUES = List.of(
            "web",
            "a",
            "api",
            "eth0",
            "eth1",
            "eth9",
            "10.0.0.0%2F8",
            "192.168.0.0/16",
            "a.example",
            "10.0.0.1:8080",
            "10.0.0.2:8080",
            "open",
            "%5B2001:db8::1%5D:80",
            "%00",
            "%FF",
            "..",
            "%2e%2e",
            "x".repeat(300),
            "a%20b",
            "-1");
    private static final List<String> JSON_TOKENS = List.of(
            "{",
            "}",
            "[",
            "]",
            ",",
            ":",
            "null",
            "true",
            "-1",
            "1e9",
            "65536",
            "\"name\"",
            "\"listen\"",
            "\"web\"",
            "\"port\"",
            "\"ip\"",
            "\"\\u0000\"",
            "\"enabled\"",
            "99999999999999999999",
            "\"interfaces\"",
            "\"eth0\"");
    private static final List<String> BODIES = List.of(
            """
            {"name": "a", "listen": {"interfaces": ["eth0"], "port": 9}, "default-target": {"ip": "10.0.0.9", "port": 80}}
            """,
            """
            {"source": "10.0.0.0/8", "targets": [{"ip": "10.0.0.4", "port": 1, "weight": 60}, {"ip": "10.0.0.5", "port": 1, "weight": 40}]}
            """,
            "[{\"ip\": \"10.0.0.7\", \"port\": 80}]",
            "{\"interfaces\": [\"eth1\"]}",
            "{\"enabled\": true}",
            "{\"target\": \"10.0.0.1:8080\", \"timeout-ms\": 2000}",
            "{\"status\": \"unhealthy\"}",
            "{\"proxy\": \"web\", \"target\": \"10.0.0.1:8080\", \"fact\": \"drained\"}",
            "{}");

    @Test
    void random_requests_cause_no_internal_error() {
        // sendRandomRequest() also checks that a refused request changes nothing.
        Seed.runCases(1, random -> {
            try (AdminFixture fixture = new AdminFixture()) {
                RouteTable table = fixture.routeTable();
                Contract contract = new Contract(AdminFixture.json(fixture.get("/api/v1/openapi.json")));
                for (int i = 0; i < REQUESTS; i++) {
                    if (random.nextInt(20) == 0) {
                        sendGarbage(fixture, random);
                    } else {
                        sendRandomRequest(fixture, contract, table, random);
                    }
                }
                assertThat(fixture.get("/health").statusCode()).isEqualTo(200);
            }
        });
    }

    private static void sendRandomRequest(AdminFixture fixture, Contract contract, RouteTable table, Random random) {
        String method = pick(METHODS, random);
        String path = randomPath(pick(table.routes(), random).path(), random);
        Optional<String> body = random.nextInt(4) == 0 ? Optional.empty() : Optional.of(randomBody(random));
        Optional<Route> route = table.find(method, path.replaceFirst("\\?.*", ""));
        if (route.filter(match -> match.response() instanceof Shape.Events).isPresent()) {
            return; // skip event streams, because their responses never end
        }
        List<Object> before = state(fixture);
        HttpResponse<String> response = fixture.send(method, path, body, randomHeaders(random));
        String description = method + " " + path + " " + body + ": " + response.statusCode() + " " + response.body();
        assertThat(response.statusCode() < 500 || response.statusCode() == 503)
                .as(description)
                .isTrue();
        if (response.statusCode() >= 400) {
            assertThat(state(fixture)).as(description).isEqualTo(before);
            assertThat(response.body()).as(description).doesNotContain("Exception", "\tat ", "io.weir", "java.");
        } else if (!state(fixture).equals(before)) {
            assertThat(HiddenSecrets.hide(desired(fixture.operations.status())))
                    .as(description)
                    .isNotNull();
        }
        if (!method.equals("HEAD")) {
            assertMatchesSchema(contract, route, response, description);
        }
    }

    private static void assertMatchesSchema(
            Contract contract, Optional<Route> route, HttpResponse<String> response, String description) {
        int status = response.statusCode();
        if (status >= 400 || route.isPresent()) {
            JsonNode operation = route.map(
                            match -> contract.operation(match.method().name(), match.path()))
                    .orElseGet(
                            // All routes have the same error schema, so pick any route.
                            () -> contract.operation("GET", "/api/v1/status"));
            contract.assertMatchesSchema(
                    contract.responseSchema(operation, status), AdminFixture.json(response), description);
        }
    }

    private static Desired desired(Snapshot snapshot) {
        return new Desired(
                snapshot.proxies().stream().map(ProxyStatus::proxy).toList(),
                snapshot.settings().orElseThrow());
    }

    private static List<Object> state(AdminFixture fixture) {
        Snapshot snapshot = fixture.operations.status();
        return List.of(
                desired(snapshot),
                snapshot.hooks(),
                snapshot.conditions().forced(),
                snapshot.conditions().drains().keySet(),
                snapshot.conditions().circuits());
    }

    private static String randomPath(String template, Random random) {
        String path = template;
        while (path.contains("{")) {
            path = path.replaceFirst("\\{[^}]*}", pick(PATH_VALUES, random));
        }
        return switch (random.nextInt(12)) {
            case 0 -> path + "/" + pick(PATH_VALUES, random);
            case 1 -> path + "?" + pick(PATH_VALUES, random) + "=" + pick(PATH_VALUES, random);
            case 2 -> path.replaceFirst("/[^/]*$", "");
            default -> path;
        };
    }

    private static String randomBody(Random random) {
        if (random.nextInt(4) == 0) {
            StringBuilder tokens = new StringBuilder();
            for (int i = random.nextInt(12); i >= 0; i--) {
                tokens.append(pick(JSON_TOKENS, random));
            }
            return tokens.toString();
        }
        StringBuilder body = new StringBuilder(pick(BODIES, random));
        for (int i = random.nextInt(3); i > 0; i--) {
            int offset = random.nextInt(body.length());
            body.replace(offset, Math.min(body.length(), offset + random.nextInt(5)), pick(JSON_TOKENS, random));
        }
        return body.toString();
    }

    private static String[] randomHeaders(Random random) {
        List<String> headers = new ArrayList<>();
        if (random.nextInt(6) == 0) {
            headers.addAll(List.of(
                    "Content-Type", pick(List.of("text/plain", "application/json; charset=utf-8", "x"), random)));
        }
        if (random.nextInt(6) == 0) {
            headers.addAll(List.of("Origin", pick(List.of("null", "http://evil.example", "http://localhost"), random)));
        }
        if (random.nextInt(6) == 0) {
            headers.addAll(List.of("Authorization", pick(List.of("Bearer", "Bearer x", "Basic eA=="), random)));
        }
        return headers.toArray(String[]::new);
    }

    /** Sends random bytes that are not HTTP, and does not wait for an answer. */
    private static void sendGarbage(AdminFixture fixture, Random random) {
        URI url = URI.create(fixture.admin.url());
        byte[] bytes = new byte[random.nextInt(200)];
        random.nextBytes(bytes);
        String prefix =
                pick(List.of("", "GET ", "POST /api/v1/proxies HTTP/1.1\r\n", "GET / HTTP/1.1\r\nHost: "), random);
        try (Socket socket = new Socket(url.getHost(), url.getPort())) {
            socket.getOutputStream().write(prefix.getBytes(StandardCharsets.US_ASCII));
            socket.getOutputStream().write(bytes);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static <T> T pick(List<T> choices, Random random) {
        return choices.get(random.nextInt(choices.size()));
    }
}
