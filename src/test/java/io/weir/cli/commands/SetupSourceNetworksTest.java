// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.ExitCode;
import io.weir.cli.FakeCommandServices;
import io.weir.config.ConfigFile;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.Settings;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests {@code weir setup} with BGP and full NAT. Each node takes its NAT source address from a shared prefix, called
 * the source network. The test host has 192.0.2.1/24 on eth0, and 10.0.0.251/24 on eth1.
 */
class SetupSourceNetworksTest extends SetupFixture {

    private static final String NODE_OPTIONS = "--mode full-nat --vip 203.0.113.80 --peer 10.0.0.252 ";
    private static final String TWO_ARM_OPTIONS = NODE_OPTIONS + "-t 10.0.0.1 --bgp 192.0.2.254 --bgp 10.0.0.254 ";

    private void assertSourceAddress(String address) {
        Settings settings =
                ConfigFile.parse(writtenFile("weir/weir.edn"), "weir.edn").settings();
        assertThat(settings.sourceAddresses()).containsExactly(IpAddress.parse(address));
        assertThat(settings.sourceNetworks()).containsExactly(Cidr.parse("10.9.0.0/28"));
    }

    /** Setup must not add the source address to an interface, because the BGP announcement is enough. */
    @Test
    void setup_configures_bgp_to_announce_a_source_address_given_in_cidr_notation() {
        assertThat(setup(NODE_OPTIONS + "-t 192.0.2.21 --bgp 192.0.2.254 --source-address 10.9.0.1/28"))
                .isZero();

        assertSourceAddress("10.9.0.1");
        assertThat(writtenFile("bird/bird.conf")).contains("export where source = RTS_INHERIT; ");
        assertThat(writtenFile("weir/addresses")).isEmpty();
        assertThat(out.toString())
                .contains("192.0.2.254 must accept this prefix", "--source-address ADDRESS/28 --yes")
                .doesNotContain("ip address add", "warning");
    }

    @Test
    void the_nat_source_prefix_is_announced_only_to_the_router_on_the_backend_side() {
        assertThat(setup(TWO_ARM_OPTIONS + "--source-address 10.9.0.1/28")).isZero();

        assertThat(writtenFile("bird/bird.conf"))
                .containsSubsequence(
                        "neighbor 192.0.2.254",
                        "net !~ [ 10.9.0.0/28+ ]",
                        "neighbor 10.0.0.254",
                        "net ~ [ 10.9.0.0/28+ ]");
    }

    @Test
    void setup_warns_about_failover_if_no_nat_source_prefix_is_given() {
        assertThat(setup(TWO_ARM_OPTIONS)).isZero();
        assertThat(out.toString()).contains("warning: connections will end with the node that opened them");
    }

    @Test
    void an_ipv6_vip_with_ipv4_backends_needs_only_an_ipv4_source_network() {
        services.hostAddresses.add(FakeCommandServices.hostAddress("eth0", "2001:db8::1", 64));
        assertThat(setup("--mode full-nat --vip 2001:db8:80::80 --peer 10.0.0.252 -t 10.0.0.1 --bgp 2001:db8::254"
                        + " --bgp 10.0.0.254 --source-address 10.9.0.1/28"))
                .as(out::toString)
                .isZero();
        assertThat(out.toString()).doesNotContain("connections will end");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            --source-address 10.9.0.1/28                         | is for BGP
            --bgp 192.0.2.254 --source-address 10.9.0.1/28       | must arrive on eth1
            --bgp 10.0.0.254 --source-address 10.9.0.1           | as in 10.9.0.1/28
            --bgp 10.0.0.254 --source-address 10.9.0.1/32        | is 16 to 31, not 32
            --bgp 10.0.0.254 --source-address 10.9.0.1/x         | is not a valid prefix
            --bgp 10.0.0.254 --source-address 10.0.0.17/28       | overlaps a network of this host
            --bgp 10.0.0.254 --source-address 203.0.113.81/28    | contains 203.0.113.80
            --bgp 10.0.0.254 --source-address 2001:db8:9::1/64   | has the address family of
            """)
    void setup_refuses_an_invalid_prefix_in_the_source_address_option(String options, String error) {
        assertThat(setup(NODE_OPTIONS + "-t 10.0.0.1 " + options)).isEqualTo(ExitCode.USAGE);
        assertThat(out.toString()).contains(error);
        assertThat(services.writtenFiles).isEmpty();
    }

    private String invitingNodeConfig() {
        assertThat(setup(TWO_ARM_OPTIONS + "--shared --source-address 10.9.0.1/28"))
                .isZero();
        String config = writtenFile("weir/weir.edn");
        services.writtenFiles.clear();
        return config;
    }

    private int join(String config, String options) {
        services.joinReply = Optional.of("key\0" + config);
        return setup("--join 10.0.0.252 --token 00 " + options);
    }

    @ParameterizedTest
    @ValueSource(strings = {"10.9.0.2", "10.9.0.2/28"})
    void a_joining_node_gets_its_own_address_in_the_nat_source_prefix(String address) {
        assertThat(join(invitingNodeConfig(), "--source-address " + address)).isZero();

        assertSourceAddress("10.9.0.2");
        assertThat(writtenFile("bird/bird.conf")).contains("net ~ [ 10.9.0.0/28+ ]");
    }

    @Test
    void joining_a_cluster_does_not_depend_on_comments_in_the_configuration() {
        assertThat(join(invitingNodeConfig().replaceAll(";;.*", ""), "--source-address 10.9.0.2"))
                .isZero();
        assertSourceAddress("10.9.0.2");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''                        | needs an address of its own in 10.9.0.0/28
            --source-address 10.9.0.1 | is the inviting node's source address
            --source-address 10.9.1.2 | is not in the cluster's :source-networks
            """)
    void joining_a_cluster_requires_a_valid_and_unique_nat_source_address(String options, String error) {
        assertThat(join(invitingNodeConfig(), options)).isEqualTo(ExitCode.USAGE);
        assertThat(out.toString()).contains(error);
        assertThat(services.writtenFiles).isEmpty();
    }
}
