package io.weir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.HttpError;
import io.weir.admin.metrics.Metrics.Format;
import io.weir.admin.metrics.ReloadCounts;
import io.weir.config.ConfigException;
import io.weir.engine.DataplaneException;
import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import io.weir.node.peers.ClusterService.ClusterReload;
import io.weir.node.reload.AdminReload;
import io.weir.node.reload.ConfigSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a refused or failed configuration reload changes nothing. */
class RefusedReloadTest extends ReloadFixture {

    /** Also checks that the error messages name the setting and its line number. */
    @Test
    void reloading_an_invalid_file_changes_nothing() {
        Snapshot before = snapshot();
        writeConfig(WEB.replaceFirst(":weight 50", ":weight 70000"), ":udp-timeout-sec 0 :max-conections 5");

        assertThatThrownBy(this::reload)
                .isInstanceOfSatisfying(
                        ConfigException.class,
                        error -> assertThat(error.lines())
                                .hasSize(3)
                                .anySatisfy(line -> assertThat(line)
                                        .contains("weir.edn:2: proxies[0].default-target[0].weight: ")
                                        .contains("70000"))
                                .anySatisfy(line -> assertThat(line).contains("weir.edn:4: settings.udp-timeout-sec: "))
                                .anySatisfy(line -> assertThat(line).contains("max-connections")));

        assertThat(snapshot()).isSameAs(before);
        assertThat(dataplane.writes).isEmpty();
        assertThat(reloadCount(ReloadCounts.Result.REFUSED)).isEqualTo("1");
        assertThat(metrics.text(Format.PROMETHEUS)).contains("lb_config_last_reload_successful 0\n");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "settings.max-connections | :max-connections 500",
                "settings.pin-path        | :pin-path \"/sys/fs/bpf/other\"",
                "settings.route-localnet  | :route-localnet true",
                "settings.dns-cache-path  | :dns-cache-path \"/var/cache/names\"",
                "settings.admin-api.enabled | :admin-api {:enabled true}"
            })
    void a_reload_refuses_to_change_a_setting_that_needs_a_restart(String path, String setting) {
        writeConfig(WEB, ":udp-timeout-sec 20 " + setting);

        assertThatThrownBy(this::reload)
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("weir.edn:4: " + path + ": cannot change while weir runs");

        assertThat(dataplane.writes).isEmpty();
        assertThat(snapshot().settings().orElseThrow().timeouts().udp()).hasSeconds(60);
    }

    @Test
    void a_new_unresolvable_host_name_is_refused_with_its_line_number() {
        writeConfig(WEB + """
                {:name "named" :listen {:interfaces ["eth0"] :port 81}
                 :default-target {:host "nowhere.example" :port 80}}""", "");

        assertThatThrownBy(this::reload)
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining(
                        "weir.edn:4: proxies[1].default-target[0].host: no address is known for nowhere.example");
        assertThat(snapshot().proxies()).hasSize(1);
    }

    @Test
    void an_unresolvable_host_name_is_accepted_only_for_an_optional_target() {
        String proxyTemplate = """
                {:name "named" :listen {:interfaces ["eth0"] :port 81}
                 :default-target {:host "nowhere.example" :port 80 :optional %s}}""";
        writeConfig(WEB + proxyTemplate.formatted(true), "");
        assertThat(reload()).isNotEmpty();
        assertThat(snapshot().proxies()).hasSize(2);

        writeConfig(WEB + proxyTemplate.formatted(false), "");
        assertThatThrownBy(this::reload).hasMessageContaining("no address is known for nowhere.example");
    }

    @Test
    void a_reload_is_rolled_back_completely_if_a_data_path_write_fails() throws Exception {
        int port = freePort();
        writeConfig(WEB.replaceAll("10.0.0.2", "10.0.0.3"), ":metrics {:enabled true :port " + port + "}");
        dataplane.failsWrite = _ -> true;

        assertThatThrownBy(this::reload).isInstanceOf(DataplaneException.class);

        assertThat(snapshot().proxy("web").orElseThrow().endpoints())
                .containsExactly(Endpoint.parse("10.0.0.1:8080"), Endpoint.parse("10.0.0.2:8080"));
        assertThat(snapshot().settings().orElseThrow().control().metrics().enabled())
                .isFalse();
        assertThat(startedMetricsSettings).hasSize(1);
        new java.net.ServerSocket(port).close(); // fails if the port is still in use
        assertThat(reloadCount(ReloadCounts.Result.FAILED)).isEqualTo("1");
        dataplane.failsWrite = _ -> false;

        assertThat(reload()).isNotEmpty();
        assertThat(snapshot().proxy("web").orElseThrow().endpoints()).contains(Endpoint.parse("10.0.0.3:8080"));
    }

    @Test
    void a_reload_applies_a_valid_keyring_and_fails_on_an_invalid_one() {
        List<String> appliedKeyrings = new ArrayList<>();
        clusterReload = () -> new ClusterReload(Optional.empty(), () -> appliedKeyrings.add("keys"));
        reload();
        assertThat(appliedKeyrings).containsExactly("keys");
        clusterReload = () -> {
            throw new IllegalStateException("the keyring F is open to everyone");
        };
        assertThatThrownBy(this::reload).hasMessageContaining("open to everyone");
        assertThat(appliedKeyrings).hasSize(1);
    }

    @Test
    void an_invalid_api_request_does_not_mark_the_last_reload_as_failed() {
        // An invalid API request leaves lb_config_last_reload_successful at 1. An invalid file sets it to 0.
        AdminReload admin = new AdminReload(reload, new ConfigSource(file, false, UnaryOperator.identity()));

        assertThatThrownBy(() -> admin.fromJson(Map.of("proxies", 5), false)).isInstanceOf(HttpError.class);
        assertThat(reloadCount(ReloadCounts.Result.REFUSED)).isEqualTo("1");
        assertThat(metrics.text(Format.PROMETHEUS)).contains("lb_config_last_reload_successful 1\n");

        writeConfig(WEB, ":max-conections 5");
        assertThatThrownBy(() -> admin.fromFile(false)).isInstanceOf(HttpError.class);
        assertThat(metrics.text(Format.PROMETHEUS)).contains("lb_config_last_reload_successful 0\n");
    }
}
