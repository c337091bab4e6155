package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests draining a target while clients are connected. */
abstract class DrainCases {

    private static final int CONNECTIONS = 24;

    private final ControlSite shared;

    DrainCases(ControlSite shared) {
        this.shared = shared;
    }

    @Test
    void a_drain_completes_only_when_the_last_connection_ends() throws Exception {
        ControlSite control = shared.withNewService(2, "", ":drain-check-interval-ms 100");
        LabAdminClient api = control.api();
        Endpoint target = control.target(2);
        List<EchoClient> connections = openConnectionsTo("web2", CONNECTIONS, control);

        api.post("drains", "{\"proxy\":\"web\",\"target\":\"" + target + "\"}");

        assertThat(control.request(100)).isEqualTo(Map.of("web1", 100));
        EchoClient last = connections.removeLast();
        for (EchoClient connection : connections) {
            assertThat(connection.request()).isEqualTo("web2");
            connection.close();
        }
        Await.until(
                "one connection is left",
                () -> api.drainStatus(target).path("current-connections").asInt() == 1);
        assertThat(api.drainStatus(target).path("status").asText()).isEqualTo("draining");
        assertThat(last.request()).isEqualTo("web2");
        last.close();
        Await.until(
                "the drain has completed",
                () -> api.drainStatus(target).path("status").asText().equals("completed"));
        assertThat(control.request(50)).isEqualTo(Map.of("web1", 50));

        api.delete("drains/" + target);
        assertThat(control.request(100)).containsKeys("web1", "web2");
        Measurements.report("a drain completed when the last of its %d connections closed", connections.size() + 1);
    }

    @Test
    void a_drain_and_its_connections_survive_a_reload_that_changes_weights() throws Exception {
        String settings = ":drain-check-interval-ms 100";
        ControlSite control = shared.withNewService(2, "", settings);
        LabAdminClient api = control.api();
        Endpoint target = control.target(2);
        List<EchoClient> connections = openConnectionsTo("web2", CONNECTIONS, control);
        api.post("drains", "{\"target\":\"" + target + "\",\"timeout-ms\":60000}");

        control.weir().writeConfig(control.config(control.targets(30, 70), "", settings));
        assertThat(api.post("reload", "").path("changes")).hasSize(2);

        assertThat(control.request(50)).isEqualTo(Map.of("web1", 50));
        assertThat(api.drainStatus(target).path("status").asText()).isEqualTo("draining");
        assertThat(api.drainStatus(target).path("current-connections").asInt()).isEqualTo(connections.size());
        for (EchoClient connection : connections) {
            assertThat(connection.request()).isEqualTo("web2");
            connection.close();
        }
        Await.until(
                "the drain has completed",
                () -> api.drainStatus(target).path("status").asText().equals("completed"));
        api.delete("drains/" + target);
        assertThat(api.weights()).isEqualTo(List.of(30, 70));
    }

    @Test
    void renaming_a_proxy_discards_its_drain_and_logs_a_warning() throws Exception {
        ControlSite control = shared.withNewService(1, "", "");
        Endpoint target = control.target(1);
        command(control, "drain", target.toString()).awaitSuccess();

        String config = control.config(control.targets(100), "", "");
        control.weir().reconfigure(config.replace(":name \"web\"", ":name \"shop\""));

        assertThat(shared.node().awaitLine(line -> line.contains(target + " had a drain")))
                .containsSubsequence("WARN", "in proxy 'web'", "renamed that proxy to 'shop'");
        try (EchoClient connection = control.open()) {
            assertThat(connection.request()).isEqualTo("web1");
        }
    }

    @Test
    void with_per_datagram_balancing_a_drain_does_not_wait_for_the_udp_timeout() throws Exception {
        ControlSite control = shared.withNewService(
                2, ":per-datagram true :algorithm :round-robin :udp-timeout-sec 600", ":drain-check-interval-ms 100");
        LabAdminClient api = control.api();
        Endpoint target = control.target(2);
        try (EchoClient udp = control.openUdp()) {
            assertThat(List.of(udp.request(), udp.request(), udp.request(), udp.request()))
                    .contains("web1", "web2");

            api.post("drains", "{\"target\":\"" + target + "\",\"timeout-ms\":600000}");

            assertThat(List.of(udp.request(), udp.request(), udp.request(), udp.request()))
                    .containsOnly("web1");
            Await.until(
                    "the drain has completed",
                    () -> api.drainStatus(target).path("status").asText().equals("completed"));
        }
        api.delete("drains/" + target);
    }

    /** Opens connections, returns those that reached the given server, and closes the others. */
    private static List<EchoClient> openConnectionsTo(String server, int attempts, ControlSite control)
            throws IOException {
        List<EchoClient> matching = new ArrayList<>();
        for (EchoClient connection : ParallelClients.open(attempts, control::open)) {
            if (connection.request().equals(server)) {
                matching.add(connection);
            } else {
                connection.close();
            }
        }
        return matching;
    }

    /** If the timeout expires first, {@code weir drain --wait} must exit with status 1. */
    @Test
    void the_wait_option_makes_the_drain_command_block_until_the_last_connection_ends() throws Exception {
        ControlSite control = shared.withNewService(2, "", ":drain-check-interval-ms 100");
        String target = control.target(2).toString();
        EchoClient connection = control.open();
        while (!connection.request().equals("web2")) {
            connection.close();
            connection = control.open();
        }

        Program.Exit timedOut =
                command(control, "drain", target, "--wait", "--timeout", "1").awaitExit();
        assertThat(timedOut.status()).as(timedOut.toString()).isEqualTo(1);
        assertThat(timedOut.output().getLast()).containsPattern(target + " +web +timeout +1 +1 ");
        assertThat(connection.request()).isEqualTo("web2");
        command(control, "undrain", target).awaitSuccess();

        try (Program drainCommand = command(control, "drain", target, "--wait", "--proxy", "web")) {
            drainCommand.awaitLine(line -> line.contains("gets no new connections; 1 left"));
            assertThat(control.request(50)).isEqualTo(Map.of("web1", 50));
            assertThat(command(control, "status").awaitSuccess())
                    .anyMatch(line -> line.contains(target + "      50          0"));
            assertThat(drainCommand.isAlive()).isTrue();
            assertThat(connection.request()).isEqualTo("web2");
            connection.close();
            assertThat(drainCommand.awaitSuccess().getLast()).containsPattern(target + " +web +completed +0 +1 ");
        }
    }

    private static Program command(ControlSite control, String... arguments) {
        return control.weir().startCommand(arguments);
    }

    @Test
    void draining_the_only_target_stops_new_connections_and_reports_the_reason() throws Exception {
        ControlSite control = shared.withNewService(1, "", "");
        LabAdminClient api = control.api();
        long before = control.weir().packetCount("no_target");
        try (EchoClient established = control.open()) {
            established.request();
            api.post("drains", "{\"target\":\"" + control.target(1) + "\"}");

            assertThat(control.request()).isEqualTo(ControlSite.NO_RESPONSE);
            assertThat(established.request()).isEqualTo("web1");
            assertThat(api.reason(1)).isEqualTo("drained; no target is left");
            assertThat(control.weir().packetCount("no_target")).isGreaterThan(before);
        }
    }
}
