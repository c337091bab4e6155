package io.weir.config.lint;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.testing.EdnFixtures;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Warnings about valid settings that have no effect. */
final class IneffectiveSettingsTest {

    private static final String PROXY = """
            {:proxies [{:name "web" :listen {:interfaces ["eth0"] :port 80}
              :default-target [{:ip "10.0.0.1" :port 80 :weight 50}
                               {:ip "10.0.0.2" :port 80 :weight 50 :health-check {:type :http}}]
              :source-routes [{:source "10.1.0.0/16"
                               :target {:ip "10.0.0.3" :port 80 :health-check {:type %s}}}]}]
             :settings {:health-check-enabled %s}}
            """;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        :listen {:port 80} :failback false                   | proxies[0].failback: does nothing without a target with :backup true
        :listen {:port 80} :local-clients true               | proxies[0].local-clients: with :mode :nat, clients of 127.0.0.1
        :listen {:port 80 :address "127.0.0.1" :interfaces ["lo"]} | proxies[0].listen: with :mode :nat, clients of 127.0.0.1
        :listen {:port 80 :protocols [:udp]} :retries 1      | proxies[0].retries: does nothing in a proxy that does not listen on TCP
        :listen {:port 80 :protocols [:udp]} :health-check {} | accepts only UDP, but its targets are checked by TCP on the same port
        """)
    void a_proxy_option_that_has_no_effect_causes_a_warning(String keys, String warning) {
        assertThat(ConfigFile.read("{:proxies [{:name \"p\" :default-target \"10.0.0.1:80\" " + keys + "}]}", "web.edn")
                        .warnings())
                .singleElement()
                .asString()
                .contains(warning);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        :listen {:port 80} :hairpin true         | 10.0.0.1:80
        :listen {:port 80} :mode :full-nat       | 10.0.0.1:80
        :listen {:port 80 :address "192.0.2.80"} | 10.0.0.1:80
        :listen {:port 80}                       | 127.0.0.1:8000
        """)
    void the_local_clients_option_causes_no_warning_in_a_working_configuration(String keys, String target) {
        String text =
                "{:proxies [{:name \"p\" :local-clients true :default-target \"%s\" %s}]}".formatted(target, keys);
        assertThat(ConfigFile.read(text, "web.edn").warnings()).noneMatch(warning -> warning.contains("local-clients"));
    }

    @ParameterizedTest
    @CsvSource({"50, 45, 1", "70, 30, 0", "2, 1, 0", "49, 49, 0"})
    void weights_that_total_almost_100_are_reported_as_a_likely_mistake(
            int firstWeight, int secondWeight, int noteCount) {
        String proxy =
                "{:name \"p\" :listen {:port 80} :default-target [{:ip \"10.0.0.1\" :port 80 :weight %d} {:ip \"10.0.0.2\" :port 80 :weight %d}]}";
        assertThat(IneffectiveSettings.weightNotes(EdnFixtures.desired(proxy.formatted(firstWeight, secondWeight), "")))
                .hasSize(noteCount);
    }

    @Test
    void a_warning_about_a_source_route_target_includes_the_key_path_and_line_number() {
        String text = """
                {:proxies [{:name "web" :listen {:port 80} :default-target "10.0.0.1:80"
                            :source-routes [{:source "10.2.0.0/16"
                                             :target [{:host "10.1.0.o" :port 80}]}]}]}
                """;

        assertThat(ConfigFile.read(text, "web.edn").warnings())
                .singleElement()
                .asString()
                .startsWith("web.edn:3: proxies[0].source-routes[0].target[0].host: ");
    }

    @Test
    void health_checks_that_can_never_run_cause_one_warning_per_target_group() {
        String message =
                "this check never runs: write :health-check-enabled true under :settings, or give the proxy a :health-check";

        assertThat(ConfigFile.read(PROXY.formatted(":tcp", "false"), "web.edn").warnings())
                .containsExactly(
                        "web.edn:3: proxies[0].default-target[1].health-check: " + message,
                        "web.edn:5: proxies[0].source-routes[0].target.health-check: " + message);
        assertThat(ConfigFile.read(PROXY.formatted(":none", "false"), "web.edn").warnings())
                .hasSize(1);
        assertThat(ConfigFile.read(PROXY.formatted(":tcp", "true"), "web.edn").warnings())
                .isEmpty();
    }

    @Test
    void an_http_path_in_a_tcp_check_causes_a_warning() {
        String config = """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :port 80}
                            :default-target {:ip "10.0.0.1" :port 80 :health-check {%s :path "/up"}}}]
                 :settings {:health-check-enabled true}}
                """;

        assertThat(ConfigFile.read(config.formatted(""), "web.edn").warnings())
                .containsExactly(
                        "web.edn:2: proxies[0].default-target.health-check.path: a check of :type :tcp does not use this key:"
                                + " write :type :http");
        assertThat(ConfigFile.read(config.formatted(":type :http"), "web.edn").warnings())
                .isEmpty();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{:metrics {:port 9100}} | settings.metrics: does nothing without :enabled true",
                "{:admin-api {:port 9100}} | settings.admin-api: does nothing without :enabled true",
                "{:access-log {:format :clf}} | settings.access-log: does nothing without :enabled true",
                "{:cluster {:seeds []}} | settings.cluster: does nothing without :enabled true",
                "{:circuit-breaker {:min-requests 5}} | settings.circuit-breaker: does nothing without :enabled true",
                "{:health-check-defaults {:type :http}} | settings.health-check-defaults: the default check never runs: write :health-check-enabled true under :settings, or give the proxy a :health-check",
            })
    void a_section_that_is_configured_but_not_enabled_causes_a_warning(String settings, String warning) {
        assertThat(ConfigFile.read("{:proxies []\n :settings " + settings + "}", "web.edn")
                        .warnings())
                .containsExactly("web.edn:2: " + warning);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "https://*.example.com",
                "https://example.com/app",
                "https://example.com?a",
                "https://me@example.com",
                "https://a.example,https://b.example",
                "https://example.com:99999"
            })
    void an_invalid_web_origin_causes_a_warning(String origin) {
        String settings = "{:admin-api {:enabled true :allowed-origins [\"https://example.com/\" \"" + origin + "\"]}}";
        assertThat(ConfigFile.read("{:proxies [] :settings " + settings + "}", "web.edn")
                        .warnings())
                .singleElement()
                .asString()
                .startsWith("web.edn:1: settings.admin-api.allowed-origins[1]: is not a valid origin");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/metrics?a=b", "//metrics", "/a/../metrics", "/my%20metrics"})
    void a_metrics_path_that_no_request_can_match_causes_a_warning(String path) {
        String settings = "{:metrics {:enabled true :path \"" + path + "\"}}";
        assertThat(ConfigFile.read("{:proxies [] :settings " + settings + "}", "web.edn")
                        .warnings())
                .singleElement()
                .asString()
                .startsWith("web.edn:1: settings.metrics.path: matches no request");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{}",
                "{:metrics {:enabled false :port 9100}}",
                "{:metrics {}}",
                "{:health-check-enabled false :health-check-defaults {:type :http}}",
                "{:cluster {:enabled true :bind-address \"127.0.0.1\"}}"
            })
    void an_explicitly_disabled_section_causes_no_warning(String settings) {
        assertThat(ConfigFile.read("{:proxies [] :settings " + settings + "}", "web.edn")
                        .warnings())
                .isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"10.1.0.o, true", "10.l.0.I, true", "a.example, false", "1.2.example.com, false"})
    void a_host_name_that_looks_like_a_mistyped_address_causes_a_warning(String source, boolean expectsWarning) {
        String config = """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :port 80}
                            :default-target {:ip "10.0.0.1" :port 80}
                            :source-routes [{:source "%s" :target {:ip "10.0.0.3" :port 80}}]}]}
                """.formatted(source);

        assertThat(ConfigFile.read(config, "web.edn").warnings())
                .isEqualTo(
                        expectsWarning
                                ? java.util.List.of("web.edn:3: proxies[0].source-routes[0].source: " + source
                                        + " is treated as a host name; if an address is meant, correct it")
                                : java.util.List.of());
    }

    @Test
    void srv_weights_need_not_sum_to_100() {
        String proxy =
                "{:name \"p\" :listen {:port 80} :default-target [{:srv \"a\" :weight 50} {:ip \"10.0.0.2\" :port 80 :weight 45}]}";
        assertThat(IneffectiveSettings.weightNotes(EdnFixtures.desired(proxy, "")))
                .isEmpty();
    }
}
