package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.weir.config.edn.ConfigFinding;
import io.weir.config.edn.Lines;
import io.weir.model.Desired;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class RunConditionsTest {

    private static final String EVERY_FEATURE = """
            {:proxies [{:name "web"
                        :listen {:interfaces ["eth0"] :port 443}
                        :default-target [{:ip "10.0.0.1" :port 80 :weight 50
                                          :health-check {:type :tcp}}
                                         {:host "a.example" :port 80 :weight 50
                                          :health-check {:type :none}}]
                        :source-routes [{:source "10.0.0.0/8"
                                         :target {:host "b.example" :port 80}}
                                        {:source "office.example"
                                         :targets [{:host "c.example" :port 80}]}]
                        :sni-routes [{:sni-hostname "d.example" :target {:ip "10.0.0.2" :port 80}}]
                        :circuit-breaker {:enabled true}}]
             :settings {:health-check-enabled true
                        :default-drain-timeout-ms 5000
                        :drain-check-interval-ms 500
                        :load-balancing {:algorithm :least-connections}
                        :rate-limits {:per-source {:requests-per-sec 1 :burst 1}}
                        :metrics {:enabled true}
                        :admin-api {:enabled true}
                        :access-log {:enabled true}
                        :circuit-breaker {:enabled true}
                        :cluster {:enabled true :insecure true}}}
            """;

    @Test
    void a_configuration_with_every_feature_can_be_run() {
        assertThat(refusals(EVERY_FEATURE)).isEmpty();
    }

    @Test
    void disabled_sections_and_explicit_default_values_do_not_prevent_startup() {
        ConfigFile file = ConfigFile.read("""
                {:proxies [{:name "web"
                            :listen {:interfaces ["eth0"] :port 443 :address "192.0.2.1" :protocols [:tcp]}
                            :default-target {:ip "10.0.0.1" :port 80 :health-check {:type :none}}
                            :source-routes [{:source "office.example" :target {:ip "10.0.0.2" :port 80}}]
                            :session-persistence true
                            :circuit-breaker {:enabled false :error-threshold 3}}]
                 :settings {:stats-enabled true :connection-timeout-sec 5 :max-connections 10 :xdp-mode :tc
                            :reply-interfaces ["eth1"] :route-localnet true :pin-path "/sys/fs/bpf/x" :on-stop :detach
                            :load-balancing {:algorithm :maglev}
                            :health-check-enabled false :default-drain-timeout-ms 30000 :metrics {:enabled false}
                            :admin-api {:enabled false :port 9999} :access-log {:enabled false} :rate-limits {}
                            :cluster {:enabled false :bind-address "0.0.0.0"}}}
                """, "config.edn");
        assertThat(file.runnable()).isEqualTo(file.desired());
        assertThat(ConfigFile.read(Path.of("cluster-config/single.edn"))
                        .runnable()
                        .proxies())
                .hasSize(2);
    }

    @Test
    void errors_have_no_line_numbers_if_the_configuration_did_not_come_from_a_file() {
        Desired desired = ConfigFile.parse(EVERY_FEATURE.replace(" :insecure true", ""), "config.edn");
        assertThat(RunConditions.violations(desired, Lines.NONE))
                .hasSize(1)
                .allSatisfy(error -> assertThat(error.line()).isZero())
                .extracting(ConfigFinding::path)
                .contains("settings.cluster.bind-address");
        assertThatThrownBy(() -> RunConditions.require(desired))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("settings.cluster.bind-address: 0.0.0.0 is reachable by others");
    }

    @ParameterizedTest
    @CsvSource({
        "'', true",
        "':bind-address \"10.0.0.1\"', true",
        "':bind-address \"127.0.0.1\"', false",
        "':bind-address \"::1\"', false",
        "':keyring-file \"/etc/weir/keyring\"', false",
        "':insecure true', false"
    })
    void a_cluster_configuration_without_a_keyring_parses_but_is_refused_at_startup(String keys, boolean refused) {
        List<String> refusals = refusals("{:proxies [] :settings {:cluster {:enabled true " + keys + "}}}");
        assertThat(refusals.stream().anyMatch(line -> line.contains("anyone can join")))
                .isEqualTo(refused);
    }

    @Test
    void an_unreadable_file_is_reported_with_the_reason() {
        assertThatThrownBy(() -> ConfigFile.load(Path.of("no/such.edn")))
                .isInstanceOf(ConfigException.class)
                .hasMessage("no/such.edn: there is no such file");
        assertThatThrownBy(() -> ConfigFile.load(Path.of("src")))
                .isInstanceOf(ConfigException.class)
                .hasMessage("src: is a directory");
    }

    private static List<String> refusals(String text) {
        ConfigFile file = ConfigFile.read(text, "config.edn");
        return Optional.ofNullable(catchThrowableOfType(ConfigException.class, file::runnable))
                .map(ConfigException::lines)
                .orElse(List.of());
    }
}
