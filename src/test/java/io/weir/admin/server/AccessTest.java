package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.AdminFixture;
import io.weir.model.AdminApi;
import io.weir.testing.Run;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests access control in the admin API: API keys, the Origin and Host headers, and request limits. */
class AccessTest {

    private static final String KEY = "correct-horse";

    @TempDir
    Path directory;

    private Path writePrivateFile(String name, String text) throws IOException {
        Path file = directory.resolve(name);
        Files.writeString(file, text);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        return file;
    }

    private AdminApi settings(
            Optional<String> key, Optional<Path> keyFile, Optional<Path> readOnlyKeyFile, List<String> origins) {
        return new AdminApi(
                true,
                AdminFixture.NO_AUTH.bind(),
                0,
                key,
                keyFile,
                readOnlyKeyFile,
                Optional.empty(),
                Optional.of(origins));
    }

    @Test
    void the_key_is_accepted_in_the_x_api_key_header_or_as_a_bearer_token() {
        try (AdminFixture fixture = new AdminFixture(AdminFixture.settings(Optional.of(KEY)))) {
            assertThat(fixture.get("/api/v1/status", "X-API-Key", KEY).statusCode())
                    .isEqualTo(200);
            assertThat(fixture.get("/api/v1/status", "Authorization", "Bearer " + KEY)
                            .statusCode())
                    .isEqualTo(200);
            assertThat(fixture.get("/api/v1/status").statusCode()).isEqualTo(401);
            assertThat(fixture.get("/api/v1/status").headers().firstValue("WWW-Authenticate"))
                    .contains("Bearer");
            assertThat(fixture.get("/api/v1/status", "X-API-Key", KEY + "x").statusCode())
                    .isEqualTo(401);
            assertThat(fixture.get("/api/v1/nothing").statusCode()).isEqualTo(401);
            assertThat(fixture.get("/health").statusCode()).isEqualTo(200);
            assertThat(fixture.get("/ready").statusCode()).isEqualTo(200);
            assertThat(fixture.get("/api/v1/config", "X-API-Key", KEY).body()).doesNotContain(KEY);
        }
    }

    private static boolean hasWriteAccess(AdminFixture fixture, String key) {
        return AdminFixture.json(fixture.get("/api/v1/access", "X-API-Key", key))
                .path("change")
                .asBoolean();
    }

    @Test
    void a_read_only_key_cannot_make_changes() throws IOException {
        Path readOnlyKeyFile = writePrivateFile("read-only", "only-for-reading\n");
        try (AdminFixture fixture = new AdminFixture(
                settings(Optional.of(KEY), Optional.empty(), Optional.of(readOnlyKeyFile), List.of()))) {
            assertThat(fixture.get("/api/v1/status", "X-API-Key", "only-for-reading")
                            .statusCode())
                    .isEqualTo(200);
            HttpResponse<String> response =
                    fixture.send("DELETE", "/api/v1/proxies/web", Optional.empty(), "X-API-Key", "only-for-reading");
            assertThat(response.statusCode()).isEqualTo(403);
            assertThat(AdminFixture.json(response).path("code").asText()).isEqualTo("read-only");
            assertThat(fixture.operations.proxies().find("web")).isPresent();
            assertThat(hasWriteAccess(fixture, "only-for-reading")).isFalse();
            assertThat(fixture.send("POST", "/api/v1/trace", Optional.empty(), "X-API-Key", "only-for-reading")
                            .statusCode())
                    .as("a trace would reveal packet payloads")
                    .isEqualTo(403);
            assertThat(fixture.send(
                                    "POST",
                                    "/api/v1/proxies/web/rebalance",
                                    Optional.empty(),
                                    "X-API-Key",
                                    "only-for-reading")
                            .statusCode())
                    .isEqualTo(403);
            assertThat(hasWriteAccess(fixture, KEY)).isTrue();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"GET", "HEAD", "POST", "OPTIONS"})
    void a_read_only_key_cannot_write_through_the_method_override_header(String method) throws IOException {
        Path readOnlyKeyFile = writePrivateFile("read-only", "only-for-reading\n");
        try (AdminFixture fixture = new AdminFixture(
                settings(Optional.of(KEY), Optional.empty(), Optional.of(readOnlyKeyFile), List.of()))) {
            HttpResponse<String> response = fixture.send(
                    method,
                    "/api/v1/proxies/web",
                    Optional.empty(),
                    "X-API-Key",
                    "only-for-reading",
                    "X-HTTP-Method-Override",
                    "DELETE");
            assertThat(response.statusCode()).isEqualTo(400);
            assertThat(fixture.operations.proxies().find("web")).isPresent();
        }
    }

    @Test
    void a_reload_applies_a_new_api_key_file_only_if_it_is_valid() throws IOException {
        Path key = writePrivateFile("key", "the-first-key\n");
        AdminApi settings = settings(Optional.empty(), Optional.of(key), Optional.empty(), List.of());
        try (AdminFixture fixture = new AdminFixture(settings)) {
            Files.writeString(key, "the-second-key\n");
            fixture.admin.prepareReload(settings).run();
            assertThat(fixture.get("/api/v1/status", "X-API-Key", "the-first-key")
                            .statusCode())
                    .isEqualTo(401);
            assertThat(fixture.get("/api/v1/status", "X-API-Key", "the-second-key")
                            .statusCode())
                    .isEqualTo(200);

            Files.writeString(key, "short\n");
            assertThatThrownBy(() -> fixture.admin.prepareReload(settings)).isInstanceOf(IllegalStateException.class);
            assertThat(fixture.get("/api/v1/status", "X-API-Key", "the-second-key")
                            .statusCode())
                    .isEqualTo(200);
        }
    }

    @Test
    @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void a_named_pipe_is_refused_as_an_api_key_file() throws Exception {
        Path pipe = directory.resolve("key");
        new ProcessBuilder("mkfifo", "-m", "600", pipe.toString())
                .inheritIO()
                .start()
                .waitFor();

        assertThatThrownBy(() -> AdminServer.requireFiles(
                        settings(Optional.empty(), Optional.of(pipe), Optional.empty(), List.of())))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("not a regular file");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "short | rw------- | holds no key: a key is one line of at least 8 characters without spaces",
                "two words here | rw------- | holds no key: a key is one line of at least 8 characters without spaces",
                "good-enough | rw-r--r-- | can be read by everyone: chmod o=",
            })
    void a_bad_key_file_is_refused_with_path_and_reason(String text, String mode, String reason) throws IOException {
        Path key = writePrivateFile("key", text);
        Files.setPosixFilePermissions(key, PosixFilePermissions.fromString(mode));

        assertThatThrownBy(() -> AdminServer.requireFiles(
                        settings(Optional.empty(), Optional.of(key), Optional.empty(), List.of())))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageStartingWith("the key file " + key + " " + reason);
        Path missing = directory.resolve("missing");
        assertThatThrownBy(() -> AdminServer.requireFiles(
                        settings(Optional.empty(), Optional.of(missing), Optional.empty(), List.of())))
                .hasMessageStartingWith("the key file " + missing + " does not exist");
    }

    /** The columns are the Host header, the Origin header and the expected HTTP status. No API key is configured. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "localhost |  | 200",
                "127.0.0.1:8081 |  | 200",
                "[::1]:8081 |  | 200",
                "evil.example |  | 403",
                "evil.example:8081 | http://evil.example:8081 | 403",
                "localhost:8081 | http://localhost:8081 | 200",
                "localhost:8081 | http://evil.example | 403",
                "localhost:8081 | null | 403",
                "localhost | https://ops.example | 200",
            })
    void cross_site_requests_are_refused_if_no_api_key_is_configured(String host, String origin, int status)
            throws IOException {
        AdminApi settings =
                settings(Optional.empty(), Optional.empty(), Optional.empty(), List.of("https://ops.example"));
        try (AdminFixture fixture = new AdminFixture(settings)) {
            String request = "GET /api/v1/status HTTP/1.1\r\nHost: " + host + "\r\nConnection: close\r\n"
                    + (origin == null ? "" : "Origin: " + origin + "\r\n") + "\r\n";
            assertThat(statusLine(fixture, request))
                    .isEqualTo("HTTP/1.1 " + status + " " + (status == 200 ? "OK" : "Forbidden"));
        }
    }

    /**
     * The server must check the client's address even if it listens on 127.0.0.1. Other hosts can reach 127.0.0.1 when
     * the route_localnet sysctl is on.
     */
    @Test
    void without_an_api_key_all_requests_from_other_hosts_are_refused() {
        try (AdminFixture fixture = new AdminFixture()) {
            fixture.isLocalAddress = _ -> false;
            for (String path : List.of("/", "/health", "/ready", "/api/v1/status", "/nothing")) {
                HttpResponse<String> response = fixture.get(path);
                assertThat(response.statusCode()).as(path).isEqualTo(403);
                assertThat(AdminFixture.json(response).path("error").asText())
                        .contains("127.0.0.1 is another host; set an :api-key-file under :admin-api");
            }
            assertThat(fixture.refusedCalls.counts()).containsEntry("foreign_address", 5L);
        }
    }

    @Test
    void without_an_api_key_the_cors_wildcard_gives_read_only_access() throws IOException {
        AdminApi settings = settings(Optional.empty(), Optional.empty(), Optional.empty(), List.of("*"));
        try (AdminFixture fixture = new AdminFixture(settings)) {
            String[] origin = {"Origin", "https://evil.example"};
            assertThat(fixture.get("/api/v1/status", origin).statusCode()).isEqualTo(200);
            assertThat(fixture.get("/api/v1/connections", origin).statusCode()).isEqualTo(403);
            assertThat(fixture.get("/api/v1/connections/compact", origin).statusCode())
                    .isEqualTo(403);
            assertThat(fixture.get("/api/v1/events?kinds=connections", origin).statusCode())
                    .isEqualTo(403);
            assertThat(fixture.send("POST", "/api/v1/lb/update", Optional.empty(), origin)
                            .statusCode())
                    .isEqualTo(403);
            assertThat(fixture.send("OPTIONS", "/api/v1/proxies/web", Optional.empty(), origin)
                            .headers()
                            .firstValue("Access-Control-Allow-Methods")
                            .orElseThrow())
                    .contains("GET")
                    .doesNotContain("DELETE");
        }
    }

    private static String statusLine(AdminFixture fixture, String request) throws IOException {
        URI url = URI.create(fixture.admin.url());
        try (Socket socket = new Socket(url.getHost(), url.getPort())) {
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            return new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII))
                    .readLine();
        }
    }

    @Test
    void tls_uses_the_configured_certificate() throws Exception {
        Path certificate = directory.resolve("cert.pem");
        Path key = directory.resolve("key.pem");
        Run.command(
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "rsa:2048",
                "-nodes",
                "-days",
                "2",
                "-subj",
                "/CN=admin.example",
                "-addext",
                "subjectAltName=IP:127.0.0.1",
                "-keyout",
                key.toString(),
                "-out",
                certificate.toString());
        AdminApi settings = new AdminApi(
                true,
                AdminFixture.NO_AUTH.bind(),
                0,
                Optional.of(KEY),
                Optional.empty(),
                Optional.empty(),
                Optional.of(new AdminApi.Tls(certificate, key)),
                Optional.empty());
        try (AdminFixture fixture = new AdminFixture(settings)) {
            fixture.admin.prepareReload(settings).run(); // reads the files again, as a reload does
            String response = Run.command(
                    "curl",
                    "-s",
                    "--cacert",
                    certificate.toString(),
                    "-H",
                    "X-API-Key: " + KEY,
                    fixture.admin.url() + "/api/v1/status");
            assertThat(response).contains("\"running\":true");
        }
        Files.writeString(key, "no key");
        assertThatThrownBy(() -> AdminServer.requireFiles(settings))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageStartingWith("the TLS key " + key + " has no 'BEGIN PRIVATE KEY'");
    }

    @Test
    void an_allowed_origin_gets_cors_headers_and_preflight_responses() {
        AdminApi settings =
                settings(Optional.of(KEY), Optional.empty(), Optional.empty(), List.of("https://ops.example"));
        try (AdminFixture fixture = new AdminFixture(settings)) {
            HttpResponse<String> allowedResponse =
                    fixture.get("/api/v1/status", "X-API-Key", KEY, "Origin", "https://ops.example");
            assertThat(allowedResponse.headers().firstValue("Access-Control-Allow-Origin"))
                    .contains("https://ops.example");
            HttpResponse<String> preflight = fixture.send(
                    "OPTIONS",
                    "/api/v1/proxies/web",
                    Optional.empty(),
                    "Origin",
                    "https://ops.example",
                    "Access-Control-Request-Method",
                    "DELETE");
            assertThat(preflight.statusCode()).isEqualTo(204);
            assertThat(preflight
                            .headers()
                            .firstValue("Access-Control-Allow-Methods")
                            .orElseThrow())
                    .contains("DELETE");
            HttpResponse<String> foreignResponse =
                    fixture.get("/api/v1/status", "X-API-Key", KEY, "Origin", "https://evil.example");
            assertThat(foreignResponse.headers().firstValue("Access-Control-Allow-Origin"))
                    .isEmpty();
        }
    }

    /** Opens 280 connections, which exceeds the admin API's limit. Each sends only part of a request. */
    @Test
    @Timeout(120) // generous, because it only has to catch a hung test
    void unfinished_requests_do_not_block_other_clients() throws IOException {
        List<Socket> stalledSockets = new ArrayList<>();
        try (AdminFixture fixture = new AdminFixture()) {
            URI url = URI.create(fixture.admin.url());
            for (int i = 0; i < 280; i++) {
                Socket socket = new Socket(url.getHost(), url.getPort());
                stalledSockets.add(socket);
                socket.getOutputStream().write("GET /health HTTP/1.1\r\nX: ".getBytes(StandardCharsets.US_ASCII));
            }
            assertThat(fixture.get("/health").statusCode()).isEqualTo(200);
        } finally {
            for (Socket socket : stalledSockets) {
                socket.close();
            }
        }
    }

    @Test
    void malformed_http_is_refused_with_400_or_431() throws IOException {
        try (AdminFixture fixture = new AdminFixture()) {
            assertThat(statusLine(fixture, "GET /api/v1/status HTTP/1.1\r\nHost: a b\r\n\r\n"))
                    .startsWith("HTTP/1.1 400");
            assertThat(statusLine(
                            fixture, "GET / HTTP/1.1\r\nHost: localhost\r\nX: " + "x".repeat(10_000) + "\r\n\r\n"))
                    .startsWith("HTTP/1.1 431");
        }
    }

    @Test
    void a_read_only_key_cannot_see_the_arguments_of_external_health_check_commands() throws IOException {
        Path readOnlyKeyFile = writePrivateFile("read-only", "only-for-reading\n");
        String config = "{:proxies [] :settings {:commands {\"db\" [\"/bin/check\" \"-p\" \"s3cret\"]}}}";
        try (AdminFixture fixture = new AdminFixture(
                settings(Optional.of(KEY), Optional.empty(), Optional.of(readOnlyKeyFile), List.of()), config)) {
            assertThat(AdminFixture.json(fixture.get("/api/v1/config", "X-API-Key", "only-for-reading"))
                            .at("/settings/commands/db"))
                    .hasToString("[\"/bin/check\",\"***\"]");
            assertThat(fixture.get("/api/v1/config", "X-API-Key", KEY).body()).contains("s3cret");
        }
    }
}
