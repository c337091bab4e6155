// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.ExitCode;
import io.weir.config.ConfigFile;
import io.weir.model.Settings;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the options of {@code weir setup} for clouds. The host has 192.0.2.1/24 on eth0, and 10.0.0.251/24 on eth1. */
class SetupCloudTest extends SetupFixture {

    private static final String SERVICE_OPTIONS = "--vip 10.0.0.80 -t 10.0.0.1:80 ";
    private static final String PAIR_OPTIONS = SERVICE_OPTIONS + "--mode full-nat --peer 10.0.0.252 ";

    @ParameterizedTest
    @CsvSource({"aws, /usr/lib/weir/clouds/aws", "/usr/local/bin/move, /usr/local/bin/move"})
    void the_address_hook_option_also_enables_unicast_vrrp_and_slower_vrrp_timers(String hook, String program) {
        assertThat(setup(PAIR_OPTIONS + "--address-hook " + hook)).isZero();

        Settings settings =
                ConfigFile.parse(writtenFile("weir/weir.edn"), "weir.edn").settings();
        assertThat(settings.commands().get(settings.addressHook().orElseThrow()))
                .isEqualTo(List.of(program));
        assertThat(writtenFile("keepalived/keepalived.conf")).contains("advert_int 1\n", "unicast_peer");
    }

    /** 10.7.0.81 is outside this host's subnets, as a cloud's floating IP may be. */
    @Test
    void setup_finds_the_interface_for_a_nat_address_outside_all_local_subnets() {
        assertThat(setup(PAIR_OPTIONS + "--address-hook hetzner --source-address 10.7.0.81"))
                .isZero();
        assertThat(writtenFile("keepalived/keepalived.conf")).contains("10.7.0.81/32 dev eth1");
    }

    @ParameterizedTest
    @ValueSource(strings = {"--vm-timers", "--address-hook aws"})
    void a_joining_node_gets_the_same_vrrp_timers_as_the_first_node(String option) {
        assertThat(setup(PAIR_OPTIONS + "--shared " + option)).isZero();
        services.joinReply = Optional.of("key\0" + writtenFile("weir/weir.edn"));
        services.writtenFiles.clear();

        assertThat(setup("--join 10.0.0.252 --token 00")).isZero();
        assertThat(writtenFile("keepalived/keepalived.conf")).contains("advert_int 1\n");
    }

    @Test
    void setup_suggests_the_vm_timers_option_if_the_host_is_a_virtual_machine() {
        assertThat(setup(PAIR_OPTIONS)).isZero();
        services.isVirtualMachine = true;
        assertThat(setup(PAIR_OPTIONS + "--vm-timers")).isZero();
        assertThat(out.toString()).doesNotContain("virtual machine");

        assertThat(setup(PAIR_OPTIONS)).isZero();
        assertThat(out.toString()).contains("virtual machine", "add --vm-timers");
        assertThat(writtenFile("keepalived/keepalived.conf")).contains("advert_int 0.05\n");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            --address-hook azure                             | write aws, hetzner, or an absolute path
            --address-hook aws --peer 10.0.0.252             | add --mode full-nat
            --address-hook aws --mode dsr --bgp 10.0.0.254   | leave one of them out
            --vm-timers                                      | is for a pair
            """)
    void invalid_or_conflicting_cloud_options_are_refused(String options, String error) {
        assertThat(setup(SERVICE_OPTIONS + options)).isEqualTo(ExitCode.USAGE);
        assertThat(out.toString()).contains(error);
        assertThat(services.writtenFiles).isEmpty();
    }
}
