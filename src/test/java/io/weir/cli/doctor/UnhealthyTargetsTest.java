// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import static io.weir.node.host.Finding.warning;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.weir.admin.AdminFixture;
import io.weir.admin.FixtureCloser;
import io.weir.config.ConfigFile;
import io.weir.engine.facts.Event.HealthChanged;
import io.weir.engine.facts.Event.HealthChanged.Result;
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

    private static final String FAILURE_MESSAGE = "the backend 10.0.0.1:80 of web fails its health check (HTTP 500)";
    private static final String ADVICE = ": fix the backend, or correct its :health-check";

    @AutoClose
    private static final FixtureCloser CLOSER = new FixtureCloser();

    @Test
    void an_unhealthy_target_in_two_pools_causes_only_one_warning() {
        String route = ":source-routes [{:source \"192.168.0.0/16\" :targets [\"10.0.0.1:80\" \"10.0.0.2:80\"]}]";
        assertThat(findings(2, 1, route, Set.of())).containsExactly(warning(FAILURE_MESSAGE + ADVICE));
    }

    @Test
    void doctor_skips_an_unhealthy_target_that_another_check_has_already_reported() {
        assertThat(findings(2, 2, "", Set.of(List.of("web", "10.0.0.2:80"))))
                .containsExactly(warning(FAILURE_MESSAGE + ADVICE));
    }

    @Test
    void doctor_skips_the_query_for_unhealthy_targets_if_the_admin_api_is_disabled() {
        String config =
                "{:proxies [{:name \"web\" :listen {:port 80} :health-check {} :default-target \"10.0.0.1:80\"}]}";
        assertThat(UnhealthyTargets.examine(ConfigFile.parse(config, "weir.edn"), Set.of()))
                .isEmpty();
    }

    @Test
    void at_most_ten_targets_are_listed() {
        assertThat(findings(20, 13, "", Set.of()))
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
                            warning("the backend 10.0.0.1:8080 of web fails its health check (HTTP 500)" + ADVICE),
                            warning("the backend 10.0.0.3:8081 of web fails its health check (connection refused)"
                                    + ADVICE));
        } finally {
            node.stop(0);
        }
    }

    /**
     * Starts a node with failing targets, and returns the findings of {@code weir doctor}.
     *
     * @param unhealthyCount the number of targets that fail their health checks
     */
    private static List<Finding> findings(
            int targetCount, int unhealthyCount, String proxyOptions, Set<List<String>> alreadyReported) {
        String proxies = """
                :proxies [{:name "web" :listen {:interfaces ["eth0"] :port 80} :health-check {} :default-target [%s] %s}]
                """.formatted(
                        IntStream.rangeClosed(1, targetCount)
                                .mapToObj(number -> "\"10.0.0." + number + ":80\"")
                                .collect(Collectors.joining(" ")),
                        proxyOptions);
        AdminFixture fixture = new AdminFixture(AdminFixture.NO_AUTH, "{" + proxies + "}");
        try {
            fixture.engine.report(new HealthChanged(IntStream.rangeClosed(1, targetCount)
                    .boxed()
                    .collect(Collectors.toMap(
                            number -> new ProxyTarget("web", Endpoint.of("10.0.0." + number, 80)),
                            number -> Optional.of(
                                    number <= unhealthyCount
                                            ? new Result(Status.UNHEALTHY, "HTTP 500")
                                            : new Result(Status.HEALTHY, ""))))));
            // This call serves only as a barrier: it returns after the engine has processed the health check results.
            fixture.operations.enableStatistics(true);
            String settings = ":settings {:admin-api {:enabled true :port %d}}"
                    .formatted(URI.create(fixture.admin.url()).getPort());
            return UnhealthyTargets.examine(
                    ConfigFile.parse("{" + proxies + settings + "}", "weir.edn"), alreadyReported);
        } finally {
            CLOSER.add(fixture);
        }
    }
}
