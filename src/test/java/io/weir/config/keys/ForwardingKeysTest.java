// SPDX-License-Identifier: Apache-2.0
package io.weir.config.keys;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.Changes;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.config.ConfigText;
import io.weir.engine.image.ServiceOptions;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the keys {@code :cross-family}, {@code :per-datagram} and {@code :on-idle}. */
class ForwardingKeysTest {

    private static final String FULL_NAT = ":mode :full-nat ";

    /**
     * Reads a configuration with one proxy. In the arguments, single quotes stand for double quotes. "V4" stands for an
     * IPv4 target, and "V6" for an IPv6 target.
     */
    private static ConfigFile file(String listen, String targets, String keys) {
        return ConfigFile.read(
                "{:proxies [{:name 'p' :listen {:port 53 %s} :default-target [%s] %s}]}"
                        .formatted(listen, targets, keys)
                        .replace("V4", "'10.0.0.1:53'")
                        .replace("V6", "'[2001:db8:1::1]:53'")
                        .replace('\'', '"'),
                "p.edn");
    }

    private static ServiceOptions options(ConfigFile file, Protocol protocol) {
        return ServiceOptions.of(file.desired().proxies().getFirst(), protocol, Settings.DEFAULT);
    }

    /**
     * In the first four rows, a VIP has no target of its own IP version, so Weir must translate between IPv4 and IPv6.
     * The other rows request translation with {@code :cross-family true}.
     */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        :address '2001:db8::80'                  | V4 | ``
        :address '192.0.2.80'                    | V6 | ``
        :addresses ['192.0.2.80' '2001:db8::80'] | V4 | ``
        :address '2001:db8::80'                  | V4 | :source-addresses ['10.0.0.81']
        :address :local                          | V4 | :cross-family true
        :address '2001:db8::80'  | 'a.example.com:53' | :cross-family true
        :address '192.0.2.80'                    | V4 | :cross-family true :source-routes [{:source '10.1.0.0/16' :target V6}]
        :address '192.0.2.80'                    | V4 | :cross-family true :sni-routes [{:sni-hostname 'a.example' :target V6}]
        """)
    void ipv4_ipv6_translation_is_on_if_it_is_requested_or_needed(String listen, String targets, String keys) {
        assertThat(options(file(listen, targets, FULL_NAT + keys), Protocol.TCP).flags())
                .contains(Flag.CROSS_FAMILY);
    }

    /** These configurations ran without IPv4/IPv6 translation in earlier versions. An upgrade must not turn it on. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        ``                                       | V4    | :mode :full-nat
        :address :local                          | V6    | :mode :full-nat
        :interfaces ['eth0']                     | V4    | :mode :full-nat :source-addresses ['2001:db8:1::81']
        :address '192.0.2.80'                    | V4 V6 | :mode :full-nat
        :addresses ['192.0.2.80' '2001:db8::80'] | V4 V6 | :mode :full-nat
        :address '2001:db8::80'     | 'a.example.com:53' | :mode :full-nat
        :address '2001:db8::80'  | V4 'a.example.com:53' | :mode :full-nat
        :addresses ['192.0.2.80' '2001:db8::80'] | V4 V6 | :mode :full-nat :sni-routes [{:sni-hostname 'a.example' :target V4}]
        :address :local                          | V4    | :hairpin true
        :address '2001:db8::80'                  | V4    | :mode :dsr :encapsulation :ipip
        """)
    void ipv4_ipv6_translation_stays_off_if_the_configuration_does_not_need_it(
            String listen, String targets, String keys) {
        ConfigFile file = file(listen, targets, keys);

        assertThat(options(file, Protocol.TCP).flags()).doesNotContain(Flag.CROSS_FAMILY);
        assertThat(ConfigText.compact(file.desired())).doesNotContain("cross-family", "per-datagram", "on-idle");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
        ``                      | :cross-family true                           | cross-family: only full NAT translates between IPv4 and IPv6: write :mode :full-nat
        ``                      | :cross-family true :hairpin true             | cross-family: only full NAT translates
        :address '192.0.2.80'   | :cross-family true :mode :dsr                | cross-family: only full NAT translates
        :address '2001:db8::80' | ``                                           | default-target: none of its targets is IPv6, the VIP's family; add one, or write :mode :full-nat and :cross-family true
        :address '2001:db8::80' | :mode :full-nat :cross-family false          | default-target: none of its targets is IPv6
        :address '192.0.2.80'   | :mode :full-nat :source-routes [{:source '10.1.0.0/16' :target V6}] | source-routes[0]: none of its targets is IPv4
        :address '192.0.2.80'   | :mode :full-nat :source-addresses ['2001:db8:1::81'] | source-addresses: none of them has the family of the VIP 192.0.2.80
        :protocols [:tcp]       | :per-datagram true                           | per-datagram: this proxy does not listen on UDP
        ``                      | :per-datagram true :session-persistence true | per-datagram: :session-persistence keeps each client on one target
        ``                      | :per-datagram true :session-persistence {:timeout-sec 60} | per-datagram: :session-persistence keeps each client on one target
        ``                      | :on-idle :close                              | :keep or :reset
        """)
    void an_unusable_option_is_refused_with_a_helpful_error_message(String listen, String keys, String message) {
        assertThatThrownBy(() -> file(listen, "V4", keys))
                .isInstanceOfSatisfying(
                        ConfigException.class,
                        refused -> assertThat(refused.errors()).hasSize(1))
                .hasMessageContaining(message);
    }

    @Test
    void the_first_ipv4_VIP_and_the_first_ipv6_VIP_can_serve_as_full_nat_source_addresses() {
        ConfigFile file = file(":addresses ['2001:db8::80' '192.0.2.81' '192.0.2.80']", "V4", FULL_NAT);

        assertThat(options(file, Protocol.TCP).vips())
                .containsExactly(IpAddress.parse("192.0.2.81"), IpAddress.parse("2001:db8::80"));
    }

    @ParameterizedTest
    @CsvSource({":nat", ":full-nat", ":dsr"})
    void the_per_datagram_option_applies_to_udp_but_not_to_tcp(String mode) {
        ConfigFile file = file(":address '192.0.2.80'", "V4", ":per-datagram true :mode " + mode);

        assertThat(options(file, Protocol.UDP).flags()).contains(Flag.PER_DATAGRAM);
        assertThat(options(file, Protocol.TCP).flags()).doesNotContain(Flag.PER_DATAGRAM);
    }

    @ParameterizedTest
    @CsvSource({
        "'', false",
        ":on-idle :keep, false",
        ":on-idle :reset, true",
        ":on-idle :reset :session-persistence {}, true"
    })
    void idle_connections_are_reset_only_if_the_on_idle_option_is_set_to_reset(String keys, boolean resets) {
        assertThat(options(file("", "V4", keys), Protocol.TCP).proxyOptions().resetsIdle())
                .isEqualTo(resets);
    }

    @Test
    void source_addresses_cause_a_warning_if_no_target_has_the_same_address_family() {
        String listen = ":address '2001:db8::80'";

        assertThat(file(listen, "V4", FULL_NAT + ":source-addresses ['192.0.2.81']")
                        .warnings())
                .isEmpty();
        assertThat(file(listen, "V4", FULL_NAT + ":source-addresses ['2001:db8::81']")
                        .warnings())
                .singleElement()
                .asString()
                .contains("proxies[0].source-addresses: does nothing");
    }

    /**
     * With {@code :revisions true}, the proxies are stored outside the configuration file. A setting that looks unused
     * in the file may therefore still be in use.
     */
    @Test
    void enabling_revisions_suppresses_warnings_about_unused_settings() {
        String text =
                "{:proxies [] :settings {:revisions %s :source-addresses [\"192.0.2.81\"] :health-check-defaults {:type :tcp}}}";

        assertThat(ConfigFile.read(text.formatted(false), "weir.edn").warnings().toString())
                .contains("settings.source-addresses: does nothing", "settings.health-check-defaults");
        assertThat(ConfigFile.read(text.formatted(true), "weir.edn").warnings().toString())
                .doesNotContain("settings.source-addresses", "settings.health-check-defaults");
    }

    @Test
    void the_on_idle_option_causes_a_warning_for_a_udp_only_proxy() {
        assertThat(file("", "V4", ":on-idle :reset").warnings()).isEmpty();
        assertThat(file(":protocols [:udp]", "V4", ":on-idle :reset").warnings())
                .singleElement()
                .asString()
                .contains("proxies[0].on-idle: does nothing");
    }

    @Test
    void forwarding_options_survive_a_round_trip_and_appear_in_diffs() {
        Desired defaults = file("", "V4", FULL_NAT).desired();
        Desired allOptions = file("", "V4", FULL_NAT + ":cross-family true :per-datagram true :on-idle :reset")
                .desired();

        assertThat(ConfigFile.parse(ConfigText.compact(allOptions), "written")).isEqualTo(allOptions);
        assertThat(Changes.between(defaults, allOptions))
                .extracting(Change::path)
                .containsExactlyInAnyOrder("proxies[p].cross-family", "proxies[p].per-datagram", "proxies[p].on-idle");
    }

    /**
     * Weir writes {@code :cross-family}, {@code :per-datagram} and {@code :on-idle} only when necessary, because older
     * versions cannot parse these keys.
     */
    @Test
    void redundant_forwarding_options_are_omitted_when_a_configuration_is_written() {
        Desired desired = file(":address '2001:db8::80'", "V4", FULL_NAT + ":per-datagram false :on-idle :keep")
                .desired();

        assertThat(ConfigText.compact(desired)).doesNotContain("cross-family", "per-datagram", "on-idle");
    }
}
