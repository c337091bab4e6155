// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.testing.EdnFixtures;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Writer;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs each kind of health check against fake servers on the loopback interface. {@code RealServersTest} uses real
 * servers.
 */
class CheckTypesTest {

    private List<String> program = List.of();
    private final HealthChecks checks = new HealthChecks(DsrCheckRouter.NONE, () -> Map.of("probe", program));

    @AfterEach
    void close() {
        checks.close();
    }

    /**
     * Runs each health check against a scripted server. For example, the script ";+PONG^" means: read a line (;), then
     * send "+PONG" and CRLF (^).
     */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            :send "ping\\n" :expect "pong"                                | ;a pong b                | true
            :send "ping\\n" :expect "pong"                                | ;pang                    | false
            :expect {:hex "4f 4b"}                                        | OK                       | true
            :expect {:regex "^v[0-9]+~"}                                  | v12~                     | true
            :expect {:regex "^v[0-9]+~"}                                  | xv12~                    | false
            :steps [{:expect "hi"} {:send "a\\n" :expect "1"}]            | hi;1                     | true
            :steps [{:expect "hi"} {:send "a\\n" :expect "hi"}]           | hi;1                     | false
            :type :redis                                                  | ;+PONG^                  | true
            :type :redis                                                  | ;-LOADING please wait^   | false
            :type :redis                                                  | ;-NOPERM no ping^        | true
            :type :redis :role :primary                                   | ;+PONG^;*3^$6^master^    | true
            :type :redis :role :primary                                   | ;+PONG^;*5^$5^slave^     | false
            :type :redis :role :primary                                   | ;-NOAUTH a^;-NOAUTH a^   | false
            :type :smtp                                                   | 220-a^220 b^;250 ok^;221 bye^ | true
            :type :smtp                                                   | 421 busy^                | false
            :type :mysql                                                  | SSH-2.0^                 | false
            :type :postgres                                               | HTTP/1.1 400 Bad^        | false
            """)
    void a_send_expect_check_passes_only_if_every_response_matches(
            String options, String serverMessages, boolean passes) {
        try (FakeServer server = FakeServer.of((connection, _) -> {
            BufferedReader lines =
                    new BufferedReader(new InputStreamReader(connection.getInputStream(), StandardCharsets.US_ASCII));
            connection.setTcpNoDelay(true);
            String[] parts = serverMessages.replace("^", "\r\n").split(";");
            for (int part = 0; part < parts.length && (part == 0 || lines.readLine() != null); part++) {
                for (byte octet : parts[part].getBytes(StandardCharsets.US_ASCII)) {
                    connection.getOutputStream().write(octet);
                }
            }
            connection.shutdownOutput();
            lines.transferTo(Writer.nullWriter());
        })) {
            assertThat(run(server.endpoint(), options))
                    .isInstanceOf(passes ? CheckResult.Passed.class : CheckResult.Failed.class);
        }
    }

    @Test
    void a_send_expect_check_works_over_tls(@TempDir Path directory) throws Exception {
        Certificates certificates = Certificates.selfSigned(directory, "dns:web.example");
        try (FakeServer server = FakeServer.tls(certificates.server(), FakeServer.responding("welcome"));
                FakeServer plain = FakeServer.of(FakeServer.RESETTING)) {
            assertThat(run(server.endpoint(), ":type :tls :send \"hi\\r\\n\\r\\n\" :expect \"welcome\""))
                    .isInstanceOf(CheckResult.Passed.class);
            assertThat(run(server.endpoint(), ":type :tls :verify-tls true")).isInstanceOf(CheckResult.Failed.class);
            assertThat(run(plain.endpoint(), ":type :tls")).isInstanceOf(CheckResult.Failed.class);
        }
    }

    @Test
    void an_http_check_sends_the_configured_method_and_headers_and_reads_the_body() {
        String response = "HTTP/1.1 302 Found\r\nX: down\r\nContent-Length: 5\r\n\r\nready";
        try (FakeServer server = FakeServer.of(FakeServer.responding(response))) {
            String options =
                    ":type :http :method \"OPTIONS\" :headers {\"X-Key\" \"k\"} :expected-codes [\"200-399\"] :expect ";
            assertThat(run(server.endpoint(), options + "\"ready\"")).isInstanceOf(CheckResult.Passed.class);
            assertThat(run(server.endpoint(), options + "\"down\"")).isInstanceOf(CheckResult.Failed.class);
            assertThat(server.requests().getFirst())
                    .startsWith("OPTIONS /health ")
                    .contains("\r\nX-Key: k\r\n");
        }
    }

    @Test
    void a_udp_check_fails_if_the_port_is_closed_or_an_expected_response_is_missing() throws Exception {
        Endpoint endpoint;
        try (DatagramSocket server = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
            endpoint = Endpoint.of("127.0.0.1", server.getLocalPort());
            CompletableFuture<CheckResult> result = checks.start(
                    new Probe(endpoint, EdnFixtures.healthCheck(":type :udp :send \"echo\" :expect \"echo\"")));
            DatagramPacket request = new DatagramPacket(new byte[64], 64);
            server.receive(request);
            server.send(request);
            assertThat(result.get()).isInstanceOf(CheckResult.Passed.class);
            assertThat(run(endpoint, ":type :udp :timeout-ms 100")).isInstanceOf(CheckResult.Passed.class);
            assertThat(run(endpoint, ":type :udp :timeout-ms 100 :expect \"x\""))
                    .isInstanceOf(CheckResult.Failed.class);
            assertThat(run(endpoint, ":type :dns :timeout-ms 100")).isInstanceOf(CheckResult.Failed.class);
        }
        assertThat(run(endpoint, ":type :udp").message()).contains("refused");
    }

    @Test
    void a_command_check_runs_the_program_and_reports_its_result() {
        // The check starts the program without a shell, and passes the target's address in the environment. The program
        // is killed if it times out.
        Endpoint target = Endpoint.of("192.0.2.9", 81);
        String options = ":type :command :command \"probe\"";
        program = List.of("/bin/sh", "-c", "echo $WEIR_ADDRESS $WEIR_PORT \"$0\"; exit 3", "$HOME;");
        assertThat(run(target, options))
                .isInstanceOfSatisfying(
                        CheckResult.Failed.class,
                        failed -> assertThat(failed.message()).contains("192.0.2.9 81 $HOME;"));
        program = List.of("/bin/true");
        assertThat(run(target, options)).isInstanceOf(CheckResult.Passed.class);
        program = List.of("/bin/sleep", "600");
        assertThat(run(target, options + " :timeout-ms 100"))
                .isInstanceOfSatisfying(
                        CheckResult.Failed.class,
                        failed -> assertThat(failed.error()).isEqualTo(CheckError.TIMEOUT));
        program = List.of("/nowhere/program");
        assertThat(run(target, options)).isInstanceOf(CheckResult.NotMade.class);
    }

    private CheckResult run(Endpoint target, String options) {
        return checks.run(new Probe(target, EdnFixtures.healthCheck(options)));
    }

    @Test
    void the_manual_has_a_table_row_for_every_health_check_type() throws IOException {
        List<String> firstCells = Files.readAllLines(Path.of("docs/health-checks.md")).stream()
                .filter(line -> line.startsWith("| `:"))
                .map(line -> line.substring(0, line.indexOf('|', 1)))
                .toList();
        assertThat(HealthCheck.Type.values())
                .allSatisfy(type -> assertThat(firstCells)
                        .anyMatch(cell -> cell.contains("`:" + type.name().toLowerCase(Locale.ROOT) + "`")));
    }
}
