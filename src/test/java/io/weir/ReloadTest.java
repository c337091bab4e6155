package io.weir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.HttpError;
import io.weir.admin.metrics.ReloadCounts;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.engine.Snapshot;
import io.weir.engine.image.Write;
import io.weir.model.Change;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.node.peers.ClusterService.ClusterReload;
import io.weir.node.reload.AdminReload;
import io.weir.node.reload.ConfigSource;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests what a configuration reload changes, and what it leaves unchanged. */
class ReloadTest extends ReloadFixture {

    @Test
    void reloading_an_unchanged_file_writes_nothing_to_the_data_path() {
        assertThat(reload()).isEmpty();
        assertThat(dataplane.writes).isEmpty();
        assertThat(reloadCount(ReloadCounts.Result.UNCHANGED)).isEqualTo("1");
    }

    @Test
    void a_reload_lists_and_applies_each_changed_value() {
        writeConfig(WEB.replaceAll(":weight 50", ":weight 30").replaceFirst("30", "70"), ":udp-timeout-sec 20");

        assertThat(reloadChangeLines())
                .containsExactly(
                        "proxies[web].default-target[10.0.0.1:8080].weight: 50 -> 70",
                        "proxies[web].default-target[10.0.0.2:8080].weight: 50 -> 30",
                        "settings.udp-timeout-sec: 60 -> 20");

        assertThat(snapshot().synchronised()).isTrue();
        assertThat(snapshot().proxy("web").orElseThrow().targets())
                .extracting(Snapshot.TargetStatus::weight)
                .containsExactly(70, 30);
        assertThat(reloadCount(ReloadCounts.Result.APPLIED)).isEqualTo("1");
    }

    @Test
    void a_valid_rate_limit_is_applied_and_an_invalid_one_changes_nothing() {
        writeConfig(WEB, ":rate-limits {:per-source {:requests-per-sec 10 :burst 20}}");

        assertThat(reloadChangeLines()).singleElement().asString().startsWith("settings.rate-limits");

        RateLimits expected = RateLimits.ofSources(new Rate(10, 20));
        assertThat(writtenLimits()).containsExactly(expected);

        writeConfig(WEB, ":rate-limits {:per-source {:requests-per-sec 10 :burst 0}}");
        assertThatThrownBy(this::reload)
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("weir.edn:4: settings.rate-limits.per-source.burst: ");
        assertThat(writtenLimits()).containsExactly(expected);

        writeConfig(WEB, "");
        reload();
        assertThat(writtenLimits()).containsExactly(expected, RateLimits.NONE);
    }

    private List<RateLimits> writtenLimits() {
        return dataplane.writes.stream()
                .flatMap(write -> write instanceof Write.PutParameters put
                        ? Stream.of(put.parameters().limits())
                        : Stream.of())
                .toList();
    }

    @Test
    void a_reload_moves_the_metrics_endpoint_unless_the_new_port_is_in_use() throws Exception {
        int port = freePort();
        writeConfig(WEB, ":metrics {:enabled true :port " + port + "}");
        reload();
        assertThat(httpGet("http://127.0.0.1:" + port + "/metrics")).contains("lb_up 1\n");

        writeConfig(WEB, ":metrics {:enabled true :path \"/m\" :port " + port + "}");
        reload();
        assertThat(httpGet("http://127.0.0.1:" + port + "/m")).contains("lb_up 1\n");

        try (var occupiedSocket = new java.net.ServerSocket(0, 1, java.net.InetAddress.getLoopbackAddress())) {
            writeConfig(
                    WEB, ":udp-timeout-sec 20 :metrics {:enabled true :port " + occupiedSocket.getLocalPort() + "}");
            assertThatThrownBy(this::reload).hasMessageContaining("the metrics server cannot listen");
        }
        assertThat(httpGet("http://127.0.0.1:" + port + "/m")).contains("lb_up 1\n");
        assertThat(snapshot().settings().orElseThrow().timeouts().udp()).hasSeconds(60);

        writeConfig(WEB, "");
        reload();
        new java.net.ServerSocket(port).close(); // fails if the port is still in use
    }

    @Test
    void a_reload_can_move_the_metrics_port_between_loopback_and_the_wildcard_address() throws Exception {
        int port = freePort();
        for (String bind : List.of("127.0.0.1", "0.0.0.0", "127.0.0.1")) {
            writeConfig(WEB, ":metrics {:enabled true :bind \"" + bind + "\" :port " + port + "}");
            reload();
            assertThat(startedMetricsSettings.getLast().bind()).hasToString(bind);
            assertThat(httpGet("http://127.0.0.1:" + port + "/metrics")).contains("lb_up 1\n");
        }
    }

    @Test
    void a_reload_discards_api_changes_but_keeps_drains_and_health_overrides() {
        ProxyTarget drained = new ProxyTarget("web", Endpoint.parse("10.0.0.1:8080"));
        operations
                .proxies()
                .add(ConfigFile.parse(
                                "{:proxies [" + WEB.replaceAll("web", "api").replaceAll(".80\"", ".81\"") + "]}", "api")
                        .proxies()
                        .getFirst());
        operations.enableStatistics(true);
        operations.drains().start(drained.proxy(), drained.endpoint());
        operations.health().force(drained.proxy(), Endpoint.parse("10.0.0.2:8080"), false);

        assertThat(reloadChangeLines())
                .hasSize(2)
                .anySatisfy(line -> assertThat(line)
                        .startsWith("proxies[api]: {:name \"api\"")
                        .endsWith("-> none"))
                .contains("settings.stats-enabled: true -> false");

        assertThat(snapshot().proxies()).hasSize(1);
        assertThat(snapshot().conditions().isDrained(drained)).isTrue();
        assertThat(snapshot().conditions().forced()).hasSize(1);
    }

    @Test
    void statistics_enabled_on_the_command_line_stay_enabled_after_a_reload() {
        operations.enableStatistics(true);

        assertThat(reload.run("test", new ConfigSource(file, true, UnaryOperator.identity())::read))
                .isEmpty();

        assertThat(snapshot().settings().orElseThrow().statsEnabled()).isTrue();
    }

    @Test
    void the_admin_api_can_change_settings_but_not_file_paths() {
        Path log = directory.resolve("other.log");

        assertThat(admin().fromJson(webConfig(Map.of()), false).changes()).isEmpty();
        assertThatThrownBy(() ->
                        admin().fromJson(webConfig(Map.of("access-log", Map.of("path", log.toString()))), false))
                .isInstanceOf(HttpError.class) // the admin API maps this error to 422
                .hasMessageStartingWith("settings.access-log.path: names " + log)
                .hasMessageContaining("weir reload");
        assertThat(admin().fromJson(webConfig(Map.of("udp-timeout-sec", 20)), false)
                        .changes())
                .extracting(Change::path)
                .containsExactly("settings.udp-timeout-sec");
        writeConfig(WEB, ":access-log {:path \"" + log + "\"}");
        assertThat(admin().fromFile(false).changes()).extracting(Change::path).contains("settings.access-log.path");
    }

    private AdminReload admin() {
        return new AdminReload(reload, new ConfigSource(file, false, UnaryOperator.identity()));
    }

    /** Returns the {@link #WEB} configuration with the given settings, as the body of an admin API request. */
    private static Map<String, Object> webConfig(Map<String, Object> settings) {
        Map<String, Object> listen = Map.of("interfaces", List.of("eth0"), "address", "192.0.2.80", "port", 80);
        List<Map<String, Object>> targets = Stream.of("10.0.0.1", "10.0.0.2")
                .map(address -> Map.<String, Object>of("ip", address, "port", 8080, "weight", 50))
                .toList();
        return Map.of(
                "proxies",
                List.of(Map.of("name", "web", "listen", listen, "default-target", targets)),
                "settings",
                settings);
    }

    @Test
    void a_reload_lists_a_changed_cluster_keyring_among_its_changes() {
        reload();
        Change keyringChange = new Change("settings.cluster.keyring", Optional.of("1"), Optional.of("1, 2"), false);
        clusterReload = () -> new ClusterReload(Optional.of(keyringChange), () -> {});
        assertThat(reload()).containsExactly(keyringChange);
        clusterReload = () -> ClusterReload.NONE;
        assertThat(reload()).isEmpty();
    }

    private static String httpGet(String url) throws IOException, InterruptedException {
        try (var client = java.net.http.HttpClient.newHttpClient()) {
            return client.send(
                            java.net.http.HttpRequest.newBuilder(java.net.URI.create(url))
                                    .build(),
                            java.net.http.HttpResponse.BodyHandlers.ofString())
                    .body();
        }
    }

    @Test
    void a_reload_applies_a_changed_listener_option_even_if_nothing_else_changed() {
        String proxyTemplate = WEB.replace(
                ":default-target",
                ":sni-routes [{:sni-hostname \"a.example\" :target {:ip \"10.0.0.3\" :port 1}}] %s :default-target");
        List<Long> timeoutsMillis = new ArrayList<>();
        for (String options : List.of("", ":when-no-name :reject", ":when-no-name :reject :hello-timeout-ms 700", "")) {
            writeConfig(proxyTemplate.formatted(options), "");
            reload();
            dataplane.services.values().stream()
                    .map(service -> service.options().helloTimeout().toMillis())
                    .filter(millis -> millis > 0)
                    .forEach(timeoutsMillis::add);
        }
        assertThat(timeoutsMillis).containsExactly(3000L, 30_000L, 700L, 3000L);
    }
}
