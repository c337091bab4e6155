package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import io.weir.cli.ExitCode;
import io.weir.lab.Await;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the drain, undrain and health commands. */
class TargetCommandsTest extends NodeCommandFixture {

    @Test
    void waiting_for_a_drain_ends_when_the_last_connection_closes() throws Exception {
        fixture.activeConnections.set(2);
        Thread connectionCloser = Thread.ofVirtual().start(() -> {
            Await.until("the command starts waiting", () -> out.toString().contains("2 left"));
            fixture.activeConnections.set(0);
        });

        assertThat(run("drain", FIRST_TARGET.toString(), "--wait"))
                .as(err.toString())
                .isEqualTo(ExitCode.DONE);
        connectionCloser.join();

        assertThat(out.toString())
                .startsWith("10.0.0.1:8080 gets no new connections; 2 left\n")
                .containsPattern("10.0.0.1:8080 +web +completed +0 +2 ");
        assertThat(run("undrain", FIRST_TARGET.toString())).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).isEqualTo("10.0.0.1:8080 gets new connections again\n");
        assertThat(run("status")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).contains("as configured").doesNotContain("DRAIN STATUS", "drained");
    }

    @Test
    void the_drain_command_can_wait_for_a_drain_that_is_already_running() throws Exception {
        fixture.activeConnections.set(2);
        assertThat(run("drain", FIRST_TARGET.toString())).isEqualTo(ExitCode.DONE);
        assertThat(run("drain", FIRST_TARGET.toString())).isEqualTo(ExitCode.FAILED);
        out.getBuffer().setLength(0);
        Thread connectionCloser = Thread.ofVirtual().start(() -> {
            Await.until("the command starts waiting", () -> out.toString().contains("2 left"));
            fixture.activeConnections.set(0);
        });

        assertThat(run("drain", FIRST_TARGET.toString(), "--wait"))
                .as(err.toString())
                .isEqualTo(ExitCode.DONE);
        connectionCloser.join();
        assertThat(out.toString()).containsPattern("web +completed +0 +2 ");
        assertThat(run("drain", FIRST_TARGET.toString(), "--wait"))
                .as(err.toString())
                .isEqualTo(ExitCode.DONE);
    }

    @Test
    void the_drain_command_keeps_waiting_while_the_node_restarts() throws Exception {
        AtomicInteger requests = new AtomicInteger();
        HttpServer node =
                HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0, "/", exchange -> {
                    int requestNumber = requests.incrementAndGet();
                    exchange.getRequestBody().readAllBytes();
                    if (requestNumber == 1
                            || requestNumber > 5) { // requests 2 to 5 get no answer, as if the node had just died
                        String status = requestNumber == 1 ? "draining" : "completed";
                        exchange.sendResponseHeaders(200, 0);
                        exchange.getResponseBody()
                                .write(("[{\"status\": \"" + status + "\"}]").getBytes(StandardCharsets.UTF_8));
                    }
                    exchange.close();
                });
        node.start();
        try {
            String url = "http://127.0.0.1:" + node.getAddress().getPort();
            assertThat(run("drain", FIRST_TARGET.toString(), "--wait", "--url", url))
                    .as(err.toString())
                    .isEqualTo(ExitCode.DONE);
            assertThat(requests).hasValue(6);
        } finally {
            node.stop(0);
        }
    }

    @Test
    void waiting_for_a_drain_exits_with_1_on_timeout_or_cancellation() throws Exception {
        fixture.activeConnections.set(3);
        assertThat(run("drain", FIRST_TARGET.toString(), "--wait", "--timeout", "1", "--proxy", "web"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(out.toString()).containsPattern("10.0.0.1:8080 +web +timeout +3 +3 ");
        assertThat(err.toString()).contains("timed out; 10.0.0.1:8080 gets no new connections until 'weir undrain'");
        fixture.operations.drains().undrain("web", FIRST_TARGET);

        Thread undrainThread = Thread.ofVirtual().start(() -> {
            Await.until(
                    "the drain is under way", () -> fixture.operations.drains().isDraining(FIRST_TARGET));
            fixture.operations.drains().undrain("web", FIRST_TARGET);
        });
        assertThat(run("drain", FIRST_TARGET.toString(), "--wait")).isEqualTo(ExitCode.FAILED);
        undrainThread.join();
        assertThat(out.toString() + err).containsAnyOf("cancelled", "was cancelled before it completed");
    }

    @Test
    void the_drain_command_lists_the_peers_that_have_not_reported_their_connections() throws Exception {
        fixture.setPendingPeers(new NodeId("lb-2"), new NodeId("lb-3"));
        assertThat(run("drain", FIRST_TARGET.toString())).isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .containsPattern("10.0.0.1:8080 +web +draining +0 +0 ")
                .endsWith("\nwaiting for connection counts from lb-2, lb-3\n");

        assertThat(run("undrain", FIRST_TARGET.toString())).isEqualTo(ExitCode.DONE);
        assertThat(run("drain", FIRST_TARGET.toString(), "--wait", "--timeout", "1"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(out.toString())
                .startsWith(
                        "10.0.0.1:8080 gets no new connections; 0 or more left; waiting for connection counts from lb-2, lb-3\n")
                .containsPattern("web +timeout +0 ")
                .endsWith("\nwaiting for connection counts from lb-2, lb-3\n");
    }

    @Test
    void without_the_wait_option_the_drain_command_returns_at_once() throws IOException {
        fixture.activeConnections.set(1);
        JsonNode drains = runJson("drain", FIRST_TARGET.toString(), "--timeout", "90", "--json");

        assertThat(drains.get(0).path("status").asText()).isEqualTo("draining");
        assertThat(drains.get(0).path("timeout-ms").asInt()).isEqualTo(90_000);
        assertThat(run("status")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).containsPattern("10.0.0.1:8080 +web +draining +1 +1 +\\d+ s +1 min 30 s");
        assertThat(run("drain", FIRST_TARGET.toString())).isEqualTo(ExitCode.FAILED);
        assertThat(err.toString()).startsWith("weir: 10.0.0.1:8080 of proxy 'web': ");
    }

    @Test
    void the_undrain_command_explains_how_to_clear_a_health_override() {
        assertThat(run("health", "web", "10.0.0.1:8080", "--force", "unhealthy"))
                .isZero();
        assertThat(run("undrain", "10.0.0.1:8080")).isEqualTo(1);
        assertThat(err.toString())
                .contains("is not drained; it is declared unhealthy: weir health web 10.0.0.1:8080 --force auto");
    }

    @Test
    void the_health_command_can_force_a_health_state_and_run_a_check_on_demand() throws IOException {
        assertThat(run("health", "web", FIRST_TARGET.toString(), "--force", "unhealthy"))
                .isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines())
                .containsExactly(
                        "web",
                        "  TARGET         HEALTH   SINCE  FORCED  LAST ERROR",
                        "  10.0.0.1:8080  unknown  -      down    -");
        assertThat(runJson("health", "web", FIRST_TARGET.toString(), "--json")
                        .get(0)
                        .path("forced")
                        .asBoolean(true))
                .isFalse();
        assertThat(run("health", "web", FIRST_TARGET.toString(), "--force", "auto"))
                .isEqualTo(ExitCode.DONE);
        assertThat(runJson("health", "--json")
                        .get(0)
                        .path("effective-weights")
                        .get(0)
                        .asInt())
                .isEqualTo(70);
        assertThat(run("health", "web", FIRST_TARGET.toString(), "--check")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).isEqualTo("passed in 3.0 ms: connected\n");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "--type http --path up                       | path:",
                "--verify-tls --host a.example:80 --port 0   | port:",
                "--timeout-ms 100 --expected-codes 200,99    | expected-codes[1]:"
            })
    void health_check_options_are_validated_like_configuration_keys(String options, String invalidKey) {
        String arguments = "health web " + FIRST_TARGET + " --check " + options;
        assertThat(run(arguments.split(" "))).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).startsWith("weir: " + invalidKey);
    }

    @Test
    void the_health_command_shows_which_nodes_check_each_target() {
        fixture.checkingPeers.put(new ProxyTarget("web", FIRST_TARGET), Set.of(new NodeId("lb-2"), new NodeId("lb-3")));

        assertThat(run("health", "web", FIRST_TARGET.toString())).isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines())
                .containsExactly(
                        "web",
                        "  TARGET         HEALTH   SINCE  FORCED  CHECKED BY  LAST ERROR",
                        "  10.0.0.1:8080  unknown  -      -       lb-2, lb-3  -");
    }
}
