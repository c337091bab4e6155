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

    private static String settings(String extraOptions) {
        return ":recovery-step-sec 1 :health-check-enabled true :health-check-defaults {:interval-ms " + INTERVAL_MS
                + " :timeout-ms " + TIMEOUT_MS + " :unhealthy-threshold " + THRESHOLD + " :healthy-threshold 1 "
                + extraOptions
                + "}";
    }

    /** The test kills a server and later restarts it. After the restart, the server's weight must rise in steps. */
    @Test
    void a_killed_server_gets_no_connections_once_its_health_checks_fail() {
        // Lengthen each step of the server's weight ramp-up to 3 seconds, so that the test observes every step even on
        // a busy machine.
        ControlSite control =
                shared.withNewService(2, "", settings("").replace(":recovery-step-sec 1", ":recovery-step-sec 3"));
        LabAdminClient api = control.api();
        awaitFirstChecks(api);

        control.server(2).close();
        long killedAt = System.nanoTime();
        long[] lastFailureAt = {killedAt};
        Await.until("the killed server has weight 0", () -> {
            long requestedAt = System.nanoTime();
            lastFailureAt[0] = control.request(8).containsKey(ControlSite.NO_RESPONSE) ? requestedAt : lastFailureAt[0];
            return api.weights().equals(List.of(100, 0));
        });
        assertThat(api.reason(2)).isEqualTo("unhealthy: connection refused");
        assertThat(control.request(200)).isEqualTo(Map.of("web1", 200));

        control.startServer(2);
        List<String> steps = new ArrayList<>();
        Await.until("the server has recovered", () -> {
            String reason = api.reason(2);
            if (!steps.contains(reason)) {
                steps.add(reason);
            }
            return reason.equals("as configured");
        });
        assertThat(steps).containsSubsequence("recovering 25 %", "recovering 50 %", "recovering 75 %", "as configured");
        assertThat(control.request(100)).containsKeys("web1", "web2").doesNotContainKey(ControlSite.NO_RESPONSE);
        Measurements.report(
                "a killed server got connections for at most %d ms; the limit is %d ms on an"
                        + " idle machine; recovery steps: %s",
                (lastFailureAt[0] - killedAt) / 1_000_000, INTERVAL_MS * THRESHOLD + TIMEOUT_MS + 50, steps);
    }

    /** Also checks that a drained target gets no connections, even when all targets are unhealthy. */
    @Test
    void unhealthy_targets_get_connections_if_no_target_is_healthy() {
        ControlSite control = shared.withNewService(2, "", settings(""));
        LabAdminClient api = control.api();
        awaitFirstChecks(api);
        control.server(1).close();
        control.server(2).close();
        Await.until(
                "both have failed",
                () -> api.reason(1).startsWith("all targets failed")
                        && api.reason(2).startsWith("all targets failed"));
        assertThat(api.weights()).containsExactly(50, 50);

        api.post("drains", "{\"target\":\"" + control.target(1) + "\"}");
        assertThat(api.weights()).containsExactly(0, 100);
    }

    @Test
    void an_unhealthy_nginx_gets_no_connections_until_it_recovers() throws Exception {
        String checks = settings(":type :http :port " + Nginx.PORT + " :path \"/health\"");
        ControlSite control =
                shared.withNewService(2, "", checks.replace(":recovery-step-sec 1", ":recovery-step-sec 0"));
        LabAdminClient api = control.api();
        try (Program _ = Nginx.start(control.site().serverHost(1));
                Program nginx = Nginx.start(control.site().serverHost(2))) {
            awaitRecovered(control);

            Path failureFlag = Nginx.failHealthCheck(control.site().serverHost(2));
            assertThat(control.requestUntilWeightsAre(100, 0)).isZero();
            assertThat(api.reason(2)).contains("unhealthy: HTTP 500");
            assertThat(control.request(50)).isEqualTo(Map.of("web1", 50));
            Files.delete(failureFlag);
            awaitRecovered(control);

            Nginx.signal("STOP", nginx);
            control.requestUntilWeightsAre(100, 0);
            assertThat(api.reason(2)).startsWith("unhealthy: connected, but no");
            Nginx.signal("CONT", nginx);
            awaitRecovered(control);

            Nginx.signal("KILL", nginx);
            control.requestUntilWeightsAre(100, 0);
            assertThat(api.reason(2)).isEqualTo("unhealthy: connection refused");
        }
        Measurements.report("nginx was taken out of service for HTTP 500, a hang and a kill");
    }

    @Test
    void a_problem_is_reported_if_a_healthy_server_has_no_route_to_the_clients() {
        ControlSite control = shared.withNewService(1, ":health-check {}", ":syn-timeout-sec 1");
        LabAdminClient api = control.api();
        BooleanSupplier isReported =
                () -> api.get("status").path("outages").findValuesAsText("kind").contains("connections_fail");
        Host server = control.site().serverHost(1);
        server.ip("route add blackhole " + Site.CLIENT_V4);
        try {
            Await.until("the problem is reported", () -> {
                assertThat(control.request(4)).containsOnlyKeys(ControlSite.NO_RESPONSE);
                return isReported.getAsBoolean();
            });
            assertThat(api.get("health/web").findValuesAsText("status")).containsExactly("healthy");
            assertThat(control.weir().command("status").output())
                    .anyMatch(line -> line.matches("problem .* of web .* route to the clients leads through Weir.*"));
            assertThat(control.weir().command("ready").output()).containsExactly("ready");
        } finally {
            server.ip("route del blackhole " + Site.CLIENT_V4);
        }
        Await.until("a connection succeeds", () -> control.request().equals("web1"));
        Await.until("the problem is over", () -> !isReported.getAsBoolean());
    }

    private static void awaitFirstChecks(LabAdminClient api) {
        Await.until(
                "both servers are healthy and have their full weight",
                () -> api.get("health/web")
                                .path("targets")
                                .findValuesAsText("status")
                                .equals(List.of("healthy", "healthy"))
                        && api.reason(1).equals("as configured")
                        && api.reason(2).equals("as configured"));
    }

    private static void awaitRecovered(ControlSite control) {
        control.requestUntilWeightsAre(50, 50);
        Await.until(
                "the server has its configured weight",
                () -> control.api().reason(2).equals("as configured"));
    }
}
