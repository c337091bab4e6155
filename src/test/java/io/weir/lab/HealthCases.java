package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;

/** Tests that health checks detect servers that die, hang or send invalid answers. */
abstract class HealthCases {

    private static final int INTERVAL_MS = 1000;
    private static final int TIMEOUT_MS = 500;
    private static final int THRESHOLD = 2;

    private final ControlSite shared;

    HealthCases(ControlSite shared) {
        this.shared = shared;
    }

    private static String settings(String more) {
        return ":recovery-step-sec 1 :health-check-enabled true :health-check-defaults {:interval-ms " + INTERVAL_MS
                + " :timeout-ms " + TIMEOUT_MS + " :unhealthy-threshold " + THRESHOLD + " :healthy-threshold 1 " + more
                + "}";
    }

    /** The test kills a server and later restarts it. After the restart, the server's weight must rise in steps. */
    @Test
    void a_killed_server_gets_no_connections_once_its_health_checks_fail() {
        // Lengthen each step of the server's weight ramp-up to 3 seconds, so that the test observes every step even on
        // a busy machine.
        ControlSite control =
                shared.withNewService(2, "", settings("").replace(":recovery-step-sec 1", ":recovery-step-sec 3"));
        Console console = control.console();
        awaitFirstChecks(console);

        control.server(2).close();
        long killed = System.nanoTime();
        long[] last = {killed};
        Await.until("the killed server has weight 0", () -> {
            long asked = System.nanoTime();
            last[0] = control.ask(8).containsKey(ControlSite.NOBODY) ? asked : last[0];
            return console.weights().equals(List.of(100, 0));
        });
        assertThat(console.reason(2)).isEqualTo("unhealthy: connection refused");
        assertThat(control.ask(200)).isEqualTo(Map.of("web1", 200));

        control.startServer(2);
        List<String> steps = new ArrayList<>();
        Await.until("the server has recovered", () -> {
            String reason = console.reason(2);
            if (!steps.contains(reason)) {
                steps.add(reason);
            }
            return reason.equals("as configured");
        });
        assertThat(steps).containsSubsequence("recovering 25 %", "recovering 50 %", "recovering 75 %", "as configured");
        assertThat(control.ask(100)).containsKeys("web1", "web2").doesNotContainKey(ControlSite.NOBODY);
        Proof.say(
                "a killed server got connections for at most %d ms; the limit is %d ms on an"
                        + " idle machine; recovery steps: %s",
                (last[0] - killed) / 1_000_000, INTERVAL_MS * THRESHOLD + TIMEOUT_MS + 50, steps);
    }

    /** Also checks that a drained target gets no connections, even when all targets are unhealthy. */
    @Test
    void unhealthy_targets_get_connections_if_no_target_is_healthy() {
        ControlSite control = shared.withNewService(2, "", settings(""));
        Console console = control.console();
        awaitFirstChecks(console);
        control.server(1).close();
        control.server(2).close();
        Await.until(
                "both have failed",
                () -> console.reason(1).startsWith("all targets failed")
                        && console.reason(2).startsWith("all targets failed"));
        assertThat(console.weights()).containsExactly(50, 50);

        console.post("drains", "{\"target\":\"" + control.target(1) + "\"}");
        assertThat(console.weights()).containsExactly(0, 100);
    }

    @Test
    void an_unhealthy_nginx_gets_no_connections_until_it_recovers() throws Exception {
        String checks = settings(":type :http :port " + Nginx.PORT + " :path \"/health\"");
        ControlSite control =
                shared.withNewService(2, "", checks.replace(":recovery-step-sec 1", ":recovery-step-sec 0"));
        Console console = control.console();
        try (Program _ = Nginx.serve(control.site().serverHost(1));
                Program nginx = Nginx.serve(control.site().serverHost(2))) {
            isWell(control);

            Path sick = Nginx.sicken(control.site().serverHost(2));
            assertThat(control.askUntilWeightsAre(100, 0)).isZero();
            assertThat(console.reason(2)).contains("unhealthy: HTTP 500");
            assertThat(control.ask(50)).isEqualTo(Map.of("web1", 50));
            Files.delete(sick);
            isWell(control);

            Nginx.signal("STOP", nginx);
            control.askUntilWeightsAre(100, 0);
            assertThat(console.reason(2)).startsWith("unhealthy: connected, but no");
            Nginx.signal("CONT", nginx);
            isWell(control);

            Nginx.signal("KILL", nginx);
            control.askUntilWeightsAre(100, 0);
            assertThat(console.reason(2)).isEqualTo("unhealthy: connection refused");
        }
        Proof.say("nginx was taken out of service for HTTP 500, a hang and a kill");
    }

    /** Also checks that the "connections_fail" alert ends as soon as a connection succeeds. */
    @Test
    void a_problem_is_reported_if_a_healthy_server_has_no_route_to_the_clients() {
        ControlSite control = shared.withNewService(1, ":health-check {}", ":syn-timeout-sec 1");
        Console console = control.console();
        BooleanSupplier isReported = () ->
                console.get("status").path("outages").findValuesAsText("kind").contains("connections_fail");
        Host server = control.site().serverHost(1);
        server.ip("route add blackhole " + Site.CLIENT_V4);
        try {
            Await.until("the problem is reported", () -> {
                assertThat(control.ask(4)).containsOnlyKeys(ControlSite.NOBODY);
                return isReported.getAsBoolean();
            });
            assertThat(console.get("health/web").findValuesAsText("status")).containsExactly("healthy");
            assertThat(control.weir().command("status").output())
                    .anyMatch(line -> line.matches("problem .* of web .* route to the clients leads through Weir.*"));
            assertThat(control.weir().command("ready").output()).containsExactly("ready");
        } finally {
            server.ip("route del blackhole " + Site.CLIENT_V4);
        }
        Await.until("a connection succeeds", () -> control.ask().equals("web1"));
        Await.until("the problem is over", () -> !isReported.getAsBoolean());
    }

    private static void awaitFirstChecks(Console console) {
        Await.until(
                "both servers are healthy and have their full weight",
                () -> console.get("health/web")
                                .path("targets")
                                .findValuesAsText("status")
                                .equals(List.of("healthy", "healthy"))
                        && console.reason(1).equals("as configured")
                        && console.reason(2).equals("as configured"));
    }

    private static void isWell(ControlSite control) {
        control.askUntilWeightsAre(50, 50);
        Await.until("the server has its configured weight", () -> control.console().reason(2).equals("as configured"));
    }
}
