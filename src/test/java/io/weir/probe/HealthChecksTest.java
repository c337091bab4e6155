package io.weir.probe;

import static io.weir.probe.FakeServer.responding;
import static io.weir.probe.FakeServer.status;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.HealthCheck.Type;
import io.weir.model.Target;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.net.ssl.ExtendedSSLSession;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs single health checks against fake servers on the loopback interface. */
class HealthChecksTest {

    private static final Duration LONG_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration SHORT_TIMEOUT = Duration.ofMillis(200);

    private static Certificates certificates;

    private final HealthChecks checks = new HealthChecks();

    @BeforeAll
    static void makeCertificates(@TempDir Path directory) throws Exception {
        certificates = Certificates.selfSigned(directory, "dns:web.example,ip:127.0.0.1");
    }

    @AfterEach
    void close() {
        checks.close();
    }

    @Test
    void a_tcp_check_passes_if_the_server_answers_the_SYN() {
        try (FakeServer server = FakeServer.of(FakeServer.SILENT)) {
            CheckResult result = checks.tcp(server.endpoint(), LONG_TIMEOUT);
            assertThat(result).isInstanceOf(CheckResult.Passed.class);
            assertThat(((CheckResult.Passed) result).latency()).isPositive().isLessThan(LONG_TIMEOUT);
        }
    }

    @Test
    void a_tcp_check_passes_over_ipv6() {
        try (FakeServer server = FakeServer.of("::1", FakeServer.SILENT)) {
            assertThat(checks.tcp(server.endpoint(), LONG_TIMEOUT)).isInstanceOf(CheckResult.Passed.class);
        }
    }

    @Test
    void a_tcp_check_reports_connection_refused_if_the_port_is_closed() {
        assertFailed(checks.tcp(closedPort(), LONG_TIMEOUT), CheckError.CONNECTION_REFUSED, "connection refused");
    }

    @Test
    void a_tcp_check_reports_a_timeout_if_the_host_does_not_answer() throws Exception {
        try (ServerSocket full = new ServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1"))) {
            List<Socket> queued = fillBacklog(full);
            Endpoint endpoint = Endpoint.of("127.0.0.1", full.getLocalPort());
            assertFailed(checks.tcp(endpoint, SHORT_TIMEOUT), CheckError.TIMEOUT, "could not connect within 200 ms");
            for (Socket socket : queued) {
                socket.close();
            }
        }
    }

    /** Fills the server's backlog, so that the kernel silently drops new connections. */
    private static List<Socket> fillBacklog(ServerSocket listener) throws Exception {
        List<Socket> queued = new ArrayList<>();
        while (true) {
            Socket socket = new Socket();
            queued.add(socket);
            try {
                socket.connect(listener.getLocalSocketAddress(), 300);
            } catch (java.net.SocketTimeoutException full) {
                return queued;
            }
        }
    }

    @Test
    void the_check_of_a_link_local_target_fails_if_its_interface_does_not_exist() {
        assertFailed(
                checks.tcp(Endpoint.of("fe80::1%none0", 80), LONG_TIMEOUT),
                CheckError.NO_INTERFACE,
                "this host has no interface none0");
    }

    static Stream<Arguments> httpResponses() {
        String ok = status(200);
        return Stream.of(
                Arguments.of("an expected status", responding(ok), Optional.empty(), "HTTP 200"),
                Arguments.of("HTTP/1.0", responding("HTTP/1.0 204 \r\n\r\n"), Optional.empty(), "HTTP 204"),
                Arguments.of("no reason phrase, bare LF", responding("HTTP/1.1 200\n\n"), Optional.empty(), "HTTP 200"),
                Arguments.of(
                        "an interim response before the final one",
                        responding("HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + ok),
                        Optional.empty(),
                        "HTTP 200"),
                Arguments.of(
                        "an endless body",
                        (FakeServer.Behavior) HealthChecksTest::endlessBody,
                        Optional.empty(),
                        "HTTP 200"),
                Arguments.of("500", responding(status(500)), Optional.of(CheckError.UNEXPECTED_STATUS), "HTTP 500"),
                Arguments.of(
                        "a redirect is not followed",
                        responding("HTTP/1.1 302 Found\r\nLocation: /elsewhere\r\n\r\n"),
                        Optional.of(CheckError.UNEXPECTED_STATUS),
                        "HTTP 302"),
                Arguments.of(
                        "another protocol",
                        responding("SSH-2.0-OpenSSH_9.2\r\n"),
                        Optional.of(CheckError.BAD_RESPONSE),
                        "the answer is not HTTP"),
                Arguments.of(
                        "oversized headers",
                        responding("HTTP/1.1 200 OK\r\n" + "X: y\r\n".repeat(5_000)),
                        Optional.of(CheckError.BAD_RESPONSE),
                        "the response headers are longer than 16384 bytes"),
                Arguments.of(
                        "truncated headers",
                        responding("HTTP/1.1 200 OK\r\nX: "),
                        Optional.of(CheckError.CONNECTION_CLOSED),
                        "connected, but the connection was closed before the answer"),
                Arguments.of(
                        "a reset",
                        FakeServer.RESETTING,
                        Optional.of(CheckError.CONNECTION_RESET),
                        "connected, but the connection was reset before the answer"));
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("httpResponses")
    void an_http_check_classifies_the_response(
            String name, FakeServer.Behavior behavior, Optional<CheckError> error, String message) {
        try (FakeServer server = FakeServer.of(behavior)) {
            CheckResult result = checks.http(server.endpoint(), "/health", LONG_TIMEOUT, List.of(200, 204));
            error.ifPresentOrElse(
                    expected -> assertFailed(result, expected, message), () -> assertPassed(result, message));
        }
    }

    private static void endlessBody(Socket connection, FakeServer server) throws Exception {
        server.readRequest(connection);
        OutputStream out = connection.getOutputStream();
        out.write("HTTP/1.1 200 OK\r\n\r\n".getBytes(StandardCharsets.ISO_8859_1));
        while (!server.isClosed()) {
            out.write(new byte[4096]);
        }
    }

    @Test
    void an_http_check_times_out_if_the_server_accepts_but_never_responds() {
        try (FakeServer server = FakeServer.of(FakeServer.SILENT)) {
            assertFailed(
                    checks.http(server.endpoint(), "/", SHORT_TIMEOUT, List.of(200)),
                    CheckError.TIMEOUT,
                    "connected, but no complete response within 200 ms");
        }
    }

    @Test
    void a_server_that_trickles_bytes_hits_the_overall_timeout() {
        try (FakeServer server = FakeServer.of((connection, self) -> {
            self.readRequest(connection);
            connection.getOutputStream().write("HTTP/1.1 200 OK\r\n".getBytes(StandardCharsets.ISO_8859_1));
            while (!self.isClosed()) {
                connection.getOutputStream().write('x');
                TimeUnit.MILLISECONDS.sleep(10);
            }
        })) {
            assertFailed(
                    checks.http(server.endpoint(), "/", SHORT_TIMEOUT, List.of(200)),
                    CheckError.TIMEOUT,
                    "connected, but no complete response within 200 ms");
        }
    }

    @Test
    void the_request_of_an_http_check_has_the_configured_path_and_host() {
        try (FakeServer server = FakeServer.of(responding(status(200)))) {
            checks.run(new Probe(server.endpoint(), check(Type.HTTP, "/up?x=1", Optional.empty(), Optional.empty())));
            checks.run(new Probe(
                    Endpoint.of("127.0.0.1", 9),
                    check(
                            Type.HTTP,
                            "/",
                            Optional.of("web.example"),
                            Optional.of(server.endpoint().port()))));
            int port = server.endpoint().port();
            assertThat(server.requests().get(0))
                    .startsWith("GET /up?x=1 HTTP/1.1\r\nHost: 127.0.0.1:" + port + "\r\n")
                    .contains("\r\nConnection: close\r\n");
            assertThat(server.requests().get(1)).contains("\r\nHost: web.example\r\n");
        }
    }

    @ParameterizedTest
    @CsvSource({
        "web.example,      443,  web.example,      web.example",
        "web.example,      8443, web.example,      web.example",
        "web.example:8443, 443,  web.example:8443, web.example",
        "10.0.0.9:8443,    443,  10.0.0.9:8443,    10.0.0.9",
        "[2001:db8::9],    8443, [2001:db8::9],    2001:db8::9",
        "[2001:db8::9]:1,  8443, [2001:db8::9]:1,  2001:db8::9"
    })
    void the_tls_server_name_omits_the_port(String host, int port, String header, String peer) {
        Probe probe =
                new Probe(Endpoint.of("10.0.0.1", port), check(Type.HTTPS, "/", Optional.of(host), Optional.empty()));
        assertThat(probe.hostHeader()).isEqualTo(header);
        assertThat(probe.tlsPeer()).isEqualTo(peer);
    }

    @Test
    void a_check_sends_the_host_name_of_its_target_as_the_host_header_and_tls_name() {
        Target named =
                new Target(new Destination.Named("shop.example", 80, Duration.ofSeconds(30)), 100, Optional.empty());
        Endpoint defaultPort = Endpoint.of("10.0.0.1", 80);
        Endpoint otherPort = Endpoint.of("10.0.0.1", 8080);
        assertThat(Probe.of(named, defaultPort, HealthCheck.DEFAULT).hostHeader())
                .isEqualTo("shop.example");
        assertThat(Probe.of(named, otherPort, HealthCheck.DEFAULT).hostHeader()).isEqualTo("shop.example:8080");
        assertThat(Probe.of(named, otherPort, HealthCheck.DEFAULT).tlsPeer()).isEqualTo("shop.example");
        assertThat(Probe.of(Target.of(otherPort), otherPort, HealthCheck.DEFAULT)
                        .hostHeader())
                .isEqualTo("10.0.0.1:8080");
    }

    @Test
    void a_check_of_type_none_always_passes() {
        assertPassed(
                checks.run(new Probe(closedPort(), check(Type.NONE, "/", Optional.empty(), Optional.empty()))),
                "not checked");
    }

    @Test
    void certificates_are_validated_only_with_verify_tls() throws Exception {
        CheckError bad = CheckError.BAD_CERTIFICATE;
        assertThat(httpsError(certificates.server(), certificates.client(), "web.example", true))
                .isEmpty();
        assertThat(httpsError(certificates.server(), certificates.client(), "", true))
                .isEmpty();
        assertThat(httpsError(certificates.server(), certificates.client(), "other.example", true))
                .contains(bad);
        assertThat(httpsError(certificates.server(), SSLContext.getDefault(), "web.example", true))
                .contains(bad);
        assertThat(httpsError(certificates.server(), SSLContext.getDefault(), "other.example", false))
                .isEmpty();
    }

    private static Optional<CheckError> httpsError(SSLContext server, SSLContext trusted, String host, boolean verify) {
        Optional<String> name = Optional.of(host).filter(value -> !value.isEmpty());
        try (FakeServer tlsServer = FakeServer.tls(server, responding(status(200)));
                HealthChecks verifying =
                        new HealthChecks(new Tls(Optional.of(trusted)), DsrCheckRouter.NONE, Map::of)) {
            HealthCheck check = check(Type.HTTPS, "/", name, Optional.empty(), verify, LONG_TIMEOUT);
            return verifying.run(new Probe(tlsServer.endpoint(), check)) instanceof CheckResult.Failed failed
                    ? Optional.of(failed.error())
                    : Optional.empty();
        }
    }

    @Test
    void sni_is_sent_only_for_valid_host_names() {
        List<String> serverNames = new CopyOnWriteArrayList<>();
        try (FakeServer server = FakeServer.tls(certificates.server(), (connection, self) -> {
            self.readRequest(connection);
            serverNames.add(((ExtendedSSLSession) ((SSLSocket) connection).getSession())
                    .getRequestedServerNames()
                    .toString());
            connection.getOutputStream().write(status(200).getBytes(StandardCharsets.ISO_8859_1));
        })) {
            for (String host : List.of("web.example:8443", "_odd.example", "10.0.0.9", "[::1]:443", "")) {
                Optional<String> name = Optional.of(host).filter(value -> !value.isEmpty());
                assertPassed(
                        checks.run(new Probe(server.endpoint(), check(Type.HTTPS, "/", name, Optional.empty()))),
                        "HTTP 200");
            }
        }
        assertThat(serverNames).hasSize(5);
        assertThat(serverNames.get(0)).contains("value=web.example");
        assertThat(serverNames.subList(1, 5)).containsOnly("[]");
    }

    @Test
    void a_non_tls_server_and_a_hanging_handshake_give_different_errors() {
        try (FakeServer plain = FakeServer.of(responding(status(200) + "\r\n\r\n"));
                FakeServer hanging = FakeServer.of(FakeServer.SILENT);
                FakeServer garbage = FakeServer.of((connection, server) ->
                        connection.getOutputStream().write("no TLS".getBytes(StandardCharsets.ISO_8859_1)))) {
            assertThat(errorOf(checks.https(garbage.endpoint(), "/", LONG_TIMEOUT, List.of(200))))
                    .isEqualTo(CheckError.TLS_FAILED);
            assertFailed(
                    checks.https(hanging.endpoint(), "/", SHORT_TIMEOUT, List.of(200)),
                    CheckError.TIMEOUT,
                    "connected, but the TLS handshake did not complete within 200 ms");
            assertThat(errorOf(checks.https(plain.endpoint(), "/", SHORT_TIMEOUT, List.of(200))))
                    .isIn(CheckError.TLS_FAILED, CheckError.TIMEOUT);
        }
    }

    @Test
    void close_cancels_running_checks() throws Exception {
        try (FakeServer server = FakeServer.of(FakeServer.SILENT)) {
            CompletableFuture<CheckResult> result = checks.start(new Probe(
                    server.endpoint(),
                    check(Type.HTTP, "/", Optional.empty(), Optional.empty(), false, Duration.ofMinutes(1))));
            checks.close();
            assertThat(result.get(30, TimeUnit.SECONDS))
                    .isEqualTo(new CheckResult.NotMade("health checks have been stopped"));
            assertThat(checks.tcp(server.endpoint(), LONG_TIMEOUT)).isInstanceOf(CheckResult.NotMade.class);
        }
    }

    private static HealthCheck check(Type type, String path, Optional<String> host, Optional<Integer> port) {
        return check(type, path, host, port, false, LONG_TIMEOUT);
    }

    private static HealthCheck check(
            Type type, String path, Optional<String> host, Optional<Integer> port, boolean verify, Duration timeout) {
        return new HealthCheck(type, path, timeout, timeout, 1, 1, List.of(200), host, port, verify);
    }

    private static Endpoint closedPort() {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1"))) {
            return Endpoint.of("127.0.0.1", socket.getLocalPort());
        } catch (java.io.IOException failed) {
            throw new java.io.UncheckedIOException(failed);
        }
    }

    private static void assertPassed(CheckResult result, String message) {
        assertThat(result).isInstanceOf(CheckResult.Passed.class);
        assertThat(result.message()).isEqualTo(message);
    }

    private static void assertFailed(CheckResult result, CheckError error, String message) {
        assertThat(errorOf(result)).isEqualTo(error);
        assertThat(result.message()).isEqualTo(message);
    }

    private static CheckError errorOf(CheckResult result) {
        assertThat(result).isInstanceOf(CheckResult.Failed.class);
        return ((CheckResult.Failed) result).error();
    }
}
