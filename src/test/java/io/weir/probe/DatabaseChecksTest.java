// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.model.Endpoint;
import io.weir.model.Proxy;
import io.weir.node.host.Reachability;
import io.weir.testing.EdnFixtures;
import java.io.BufferedReader;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs health checks against fake database servers that answer as the real servers do. */
class DatabaseChecksTest {

    private static final String MYSQL_GREETING = (char) 10 + "8.4.0\0";

    private final HealthChecks checks = new HealthChecks();

    @AfterEach
    void close() {
        checks.close();
    }

    /** MySQL records a failed login whenever a client completes the TCP handshake and does not log in. */
    @Test
    void tcp_checks_and_reachability_tests_never_complete_the_tcp_handshake() throws IOException {
        try (ServerSocket server = new ServerSocket(0, 50, InetAddress.ofLiteral("127.0.0.1"))) {
            Endpoint target = Endpoint.of("127.0.0.1", server.getLocalPort());
            assertThat(run(target, ":type :tcp")).isInstanceOf(CheckResult.Passed.class);
            assertThat(Reachability.connectError(target)).isEmpty();

            try (Socket client = new Socket(server.getInetAddress(), server.getLocalPort());
                    Socket first = server.accept()) {
                assertThat(first.getPort()).isEqualTo(client.getLocalPort());
            }
        }
    }

    @Test
    void a_health_check_sends_the_PROXY_header_before_it_logs_in_to_a_MySQL_server() throws Exception {
        Proxy proxy = ConfigFile.parse("""
                {:proxies [{:name "db" :listen {:port 3306} :default-target "10.0.0.1:3306" :proxy-protocol :v2}]}
                """, "weir.edn").proxies().getFirst();
        CompletableFuture<String> login = new CompletableFuture<>();
        try (FakeServer server = FakeServer.of((connection, _) -> {
            sendMysql(connection, 0, MYSQL_GREETING);
            connection.getInputStream().skipNBytes(28);
            login.complete(receiveMysql(connection, 1));
            sendMysql(connection, 2, mysqlError(1045));
        })) {
            assertThat(checks.run(new Probe(server.endpoint(), EdnFixtures.healthCheck(":type :tcp")).behind(proxy)))
                    .isInstanceOf(CheckResult.Passed.class);
            assertThat(login.get(5, TimeUnit.SECONDS)).contains("weir\0");
        }
    }

    /**
     * The fake MySQL server requests the authentication methods in the second column, one after the other. It then
     * rejects the login with the error code in the third column.
     */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''          | ''                         | 1045 | ''   | true
            ''          | ''                         | 1524 | ''   | true
            ''          | ''                         | 4151 | ''   | true
            ''          | caching_sha2_password      | 1045 | 0    | true
            ''          | client_ed25519             | 1045 | 64   | true
            ''          | dialog client_ed25519      | 1045 | 0 64 | true
            ''          | ''                         | 1040 | ''   | false
            ''          | ''                         | 1053 | ''   | false
            :user "app" | ''                         | 1524 | ''   | false
            """)
    void the_default_MySQL_check_tolerates_a_refused_login(
            String options, String methods, int error, String replyLengths, boolean passes) {
        // The check tolerates login errors, but fails on server errors such as 1040 (too many connections).
        List<String> lengths = new CopyOnWriteArrayList<>();
        try (FakeServer server = FakeServer.of((connection, _) -> {
            sendMysql(connection, 0, MYSQL_GREETING);
            receiveMysql(connection, 1);
            int sequenceId = 2;
            for (String method : methods.isEmpty() ? new String[0] : methods.split(" ")) {
                sendMysql(connection, sequenceId++, (char) 0xfe + method + "\0scramble");
                lengths.add(
                        String.valueOf(receiveMysql(connection, sequenceId++).length()));
            }
            sendMysql(connection, sequenceId, mysqlError(error));
        })) {
            CheckResult result = run(server.endpoint(), ":type :mysql " + options);
            assertThat(result).isInstanceOf(passes ? CheckResult.Passed.class : CheckResult.Failed.class);
            assertThat(result.message()).isEqualTo(passes ? "MySQL accepts connections" : "MySQL: error " + error);
            assertThat(String.join(" ", lengths)).isEqualTo(replyLengths);
        }
    }

    @ParameterizedTest
    @CsvSource({"-LOADING, master, :primary", "-MASTERDOWN, slave, :replica"})
    void a_Redis_check_fails_if_the_server_has_the_right_role_but_refuses_commands(
            String error, String role, String requiredRole) {
        try (FakeServer server = FakeServer.of((connection, _) -> {
            BufferedReader lines =
                    new BufferedReader(new InputStreamReader(connection.getInputStream(), StandardCharsets.US_ASCII));
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                send(
                        connection,
                        line.equals("ROLE") ? "*3\r\n$" + role.length() + "\r\n" + role + "\r\n" : error + "\r\n");
            }
        })) {
            assertThat(run(server.endpoint(), ":type :redis :role " + requiredRole))
                    .isInstanceOfSatisfying(
                            CheckResult.Failed.class,
                            failed -> assertThat(failed.message()).isEqualTo("Redis: " + error));
        }
    }

    @Test
    void an_overlong_Redis_reply_fails_the_check_without_waiting_for_the_timeout() {
        try (FakeServer server = FakeServer.of((connection, _) -> {
            connection.getInputStream().skipNBytes("PING\r\n".length());
            send(connection, "-" + "x".repeat(60_000));
        })) {
            assertThat(run(server.endpoint(), ":type :redis").message()).startsWith("an unexpected answer: \"-xxx");
        }
    }

    /**
     * The fake PostgreSQL server accepts the login, and then sends a notice (N) or an error (E). The third column is
     * the SQLSTATE code of that message.
     */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''                         | N | 01000 | true  | PostgreSQL accepts connections
            :user "app" :role :primary | N | 01000 | true  | it is the primary
            :user "app" :role :replica | N | 01000 | false | it is the primary
            ''                         | E | 28000 | true  | PostgreSQL accepts connections
            ''                         | E | 3D000 | true  | PostgreSQL accepts connections
            ''                         | E | 42501 | true  | PostgreSQL accepts connections
            :user "app" :role :primary | E | 42501 | false | PostgreSQL: state 42501
            ''                         | E | 53300 | false | PostgreSQL: state 53300
            ''                         | E | 57P03 | false | PostgreSQL: state 57P03
            """)
    void a_PostgreSQL_check_tolerates_harmless_notices_and_errors(
            String options, String type, String sqlState, boolean passes, String message) {
        // "Access denied" (42501) still shows that the server is up. That is enough for a check without :user or :role.
        try (FakeServer server = FakeServer.of((connection, _) -> {
            DataInputStream in = new DataInputStream(connection.getInputStream());
            in.skipNBytes(in.readInt() - 4);
            send(
                    connection,
                    postgresMessage("R", "\0\0\0\0")
                            + postgresMessage(type, "SLEVEL\0C" + sqlState + "\0Mstate " + sqlState + "\0\0"));
            if (type.equals("N")) {
                send(connection, postgresMessage("Z", "I"));
                while (in.read() == 'Q') {
                    in.skipNBytes(in.readInt() - 4);
                    send(
                            connection,
                            postgresMessage("D", "\0\1\0\0\0\1f")
                                    + postgresMessage("C", "SELECT 1\0")
                                    + postgresMessage("Z", "I"));
                }
            }
        })) {
            CheckResult result = run(server.endpoint(), ":type :postgres " + options);
            assertThat(result).isInstanceOf(passes ? CheckResult.Passed.class : CheckResult.Failed.class);
            assertThat(result.message()).isEqualTo(message);
        }
    }

    private static String postgresMessage(String type, String body) {
        return type + "\0\0\0" + (char) (body.length() + 4) + body;
    }

    private static String mysqlError(int code) {
        return "" + (char) 0xff + (char) (code % 256) + (char) (code / 256) + "#HY000error " + code;
    }

    private static void sendMysql(Socket connection, int sequenceId, String body) throws IOException {
        send(connection, (char) body.length() + "\0\0" + (char) sequenceId + body);
    }

    private static String receiveMysql(Socket connection, int sequenceId) throws IOException {
        byte[] header = connection.getInputStream().readNBytes(4);
        if (header.length < 4 || header[3] != sequenceId) {
            throw new IOException("packet " + sequenceId + " is missing");
        }
        return new String(connection.getInputStream().readNBytes(header[0]), StandardCharsets.ISO_8859_1);
    }

    private static void send(Socket connection, String bytes) throws IOException {
        connection.getOutputStream().write(bytes.getBytes(StandardCharsets.ISO_8859_1));
    }

    private CheckResult run(Endpoint target, String options) {
        return checks.run(new Probe(target, EdnFixtures.healthCheck(options)));
    }
}
