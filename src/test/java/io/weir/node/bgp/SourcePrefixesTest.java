// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.ConfigFile;
import io.weir.model.Cidr;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SourcePrefixesTest {

    private static ConfigFile read(String proxyOptions, String settings) {
        return ConfigFile.read("""
                {:proxies [{:name "web" :listen {:address "192.0.2.80" :port 80} :default-target "10.0.0.1:80" %s}]
                 :settings {%s}}
                """.formatted(proxyOptions, settings), "weir.edn");
    }

    /**
     * A NAT source address is announced as a host route (/32 or /128), but only if it lies within {@code
     * :source-networks}.
     */
    @Test
    void a_node_announces_the_NAT_source_networks_and_source_addresses() {
        String settings = """
                :bgp {:enabled true} :source-networks ["10.9.0.0/28" "2001:db8:9::/64"]
                :source-addresses ["10.9.0.1" "10.9.1.1" "2001:db8:9::1"]""";

        assertThat(SourcePrefixes.of(read(":mode :full-nat", settings).desired()))
                .map(Cidr::toString)
                .containsExactly("10.9.0.1/32", "2001:db8:9::1/128", "10.9.0.0/28", "2001:db8:9::/64");
        assertThat(SourcePrefixes.of(read(":hairpin true :source-addresses [\"10.9.0.2\"]", settings)
                        .desired()))
                .map(Cidr::toString)
                .containsExactly("10.9.0.2/32", "10.9.0.0/28", "2001:db8:9::/64");
        assertThat(read(":mode :full-nat", settings).warnings()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            "10.9.0.0/28"                 | write a vector of prefixes
            ["10.9.0.1"]                  | is 16 to 31, not 32
            ["0.0.0.0/0"]                 | is 16 to 31, not 0
            ["2001:db8::/32"]             | is 48 to 127, not 32
            ["127.0.0.0/24"]              | cannot be routed
            ["fe80::/64"]                 | cannot be routed
            ["10.9.0.0/28" "10.9.0.1/28"] | 10.9.0.0/28 is listed twice
            """)
    void an_unusable_source_network_is_refused(String value, String error) {
        assertThatThrownBy(() -> read(":mode :full-nat", ":source-networks " + value))
                .hasMessageContainingAll("settings.source-networks", error);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            :mode :full-nat | ''                   | does nothing without :bgp
            :mode :dsr      | :bgp {:enabled true} | does nothing without :mode :full-nat
            """)
    void setting_source_networks_causes_a_warning_if_bgp_or_full_nat_is_off(
            String proxyOptions, String settings, String warning) {
        assertThat(read(proxyOptions, settings + " :source-networks [\"10.9.0.0/28\"]")
                        .warnings())
                .singleElement()
                .asString()
                .contains("settings.source-networks: " + warning);
    }
}
