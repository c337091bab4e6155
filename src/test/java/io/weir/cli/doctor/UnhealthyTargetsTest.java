// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import static io.weir.node.host.Finding.warning;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.weir.admin.Rig;
import io.weir.admin.StoppingRigs;
import io.weir.config.ConfigFile;
import io.weir.engine.facts.Event.HealthChanged;
import io.weir.engine.facts.Event.HealthChanged.Checked;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.node.host.Finding;
import io.weir.policy.HealthTrack.Status;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class UnhealthyTargetsTest {

    private static final String FAILS = "the backend 10.0.0.1:80 of web fails its health check (HTTP 500)";
    private static final String REMEDY = ": fix the backend, or correct its :health-check";

    @AutoClose
    private static final StoppingRigs STOPPING = new StoppingRigs();

    @Test
    void an_unhealthy_target_in_two_pools_causes_only_one_warning() {
        String route = ":source-routes [{:source \"192.168.0.0/16\" :targets [\"10.0.0.1:80\" \"10.0.0.2:80\"]}]";
        assertThat(examine(2, 1, route, Set.of())).containsExactly(warning(FAILS + REMEDY));
    }

    @Test
    void doctor_does_not_report_an_unhealthy_target_a_second_time() {
        assertThat(examine(2, 2, "", Set.of(List.of("web", "10.0.0.2:80")))).containsExactly(warning(FAILS + REMEDY));
    }

    @Test
    void doctor_skips_the_query_for_unhealthy_targets_if_the_admin_api_is_disabled() {
        String checked =
                "{:proxies [{:name \"web\" :listen {:port 80} :health-check {} :default-target \"10.0.0.1:80\"}]}";
        assertThat(UnhealthyTargets.examine(ConfigFile.parse(checked, "weir.edn"), Set.of()))
                .isEmpty();
    }

    @Test
    void at_most_ten_targets_are_listed() {
        assertThat(examine(20, 13, "", Set.of()))
                .hasSize(11)
                .endsWith(warning("3 more backends are unhealthy: 'weir health' lists all"));
    }

    /**
     * After an upgrade, a new {@code weir doctor} may query a node that still runs the old version. This test replays
     * an admin API response that was recorded from an old version.
     */
    @Test
    void unhealthy_targets_are_listed_even_if_the_node_runs_an_older_release() throws IOException {
        byte[] health = Files.readAllBytes(Path.of("src/test/resources/io/weir/cli/doctor/health-dce33878.json"));
        HttpServer node = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        node.createContext("/api/v1/health", exchange -> {
            try (exchange) {
                exchange.sendResponseHeaders(200, health.length);
                exchange.getResponseBody().write(health);
            }
        });
        node.start();
        try {
            String text = """
                    {:proxies [{:name "web" :listen {:port 80} :health-check {} :default-target "10.0.0.1:8080"}]
                     :settings {:admin-api {:enabled true :port %d}}}
                    """.formatted(node.getAddress().getPort());
            assertThat(UnhealthyTargets.examine(ConfigFile.parse(text, "weir.edn"), Set.of()))
                    .containsExactly(
                            warning("the backend 10.0.0.1:8080 of web fails its health check (HTTP 500)" + REMEDY),
                            warning("the backend 10.0.0.3:8081 of web fails its health check (connection refused)"
                                    + REMEDY));
        } finally {
            node.stop(0);
        }
    }

    /**
     * Starts a node with failing targets, and returns the findings of {@code weir doctor}.
     *
     * @param unhealthy the number of targets that fail their health checks
     */
    private static List<Finding> examine(int targets, int unhealthy, String keys, Set<List<String>> reported) {
        String proxies = """
                :proxies [{:name "web" :listen {:interfaces ["eth0"] :port 80} :health-check {} :default-target [%s] %s}]
                """.formatted(
                        IntStream.rangeClosed(1, targets)
                                .mapToObj(number -> "\"10.0.0." + number + ":80\"")
                                .collect(Collectors.joining(" ")),
                        keys);
        Rig rig = new Rig(Rig.OPEN, "{" + proxies + "}");
        try {
            rig.engine.report(new HealthChanged(IntStream.rangeClosed(1, targets)
                    .boxed()
                    .collect(Collectors.toMap(
                            number -> new ProxyTarget("web", Endpoint.of("10.0.0." + number, 80)),
                            number -> Optional.of(
                                    number <= unhealthy
                                            ? new Checked(Status.UNHEALTHY, "HTTP 500")
                                            : new Checked(Status.HEALTHY, ""))))));
            // This call serves only as a barrier: it returns after the engine has processed the health check results.
            rig.operations.enableStatistics(true);
            String settings = ":settings {:admin-api {:enabled true :port %d}}"
                    .formatted(URI.create(rig.admin.url()).getPort());
            return UnhealthyTargets.examine(ConfigFile.parse("{" + proxies + settings + "}", "weir.edn"), reported);
        } finally {
            STOPPING.add(rig);
        }
    }
}
