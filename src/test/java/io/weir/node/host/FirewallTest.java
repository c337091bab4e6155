package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.NetworkNamespace;
import io.weir.model.IpAddress.Family;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests Weir's prediction of whether nftables drops a client's packet to port 8080. Each test replaces the whole
 * ruleset, because all tests share one network namespace.
 */
@LabTest
class FirewallTest {

    private static final FirewallPacket PACKET = FirewallPacket.input(Family.V4, "tcp", "eth0", Optional.of(8080));

    private static final Namespaces NAMESPACES = new Namespaces("fw");

    @BeforeAll
    static void prepare() {
        NAMESPACES.create("lb");
        NAMESPACES.run("lb", "ip link add eth0 type veth peer name other");
    }

    @AfterAll
    static void cleanUp() {
        NAMESPACES.close();
    }

    @ParameterizedTest(name = "{0}: {2}")
    @CsvSource(
            delimiter = '|',
            value = {
                "drop   |        | no rule accepts it",
                "accept |        | the policy accepts it",
                "drop   | passes | tcp dport 8080 accept",
                "drop   | passes | tcp dport { 22, 8000-8100 } accept",
                "drop   |        | tcp dport { 22, 80 } accept",
                "drop   |        | udp dport 8080 accept",
                "drop   | passes | iif eth0 accept",
                "drop   | passes | iifname \"eth*\" accept",
                "drop   |        | iif lo accept",
                "drop   |        | ct state established,related accept",
                "drop   |        | ct state vmap { established : accept, related : accept, invalid : drop }",
                "drop   | passes | ct state vmap { new : accept }",
                "drop   |        | meta l4proto { icmp, ipv6-icmp } accept",
                "drop   | passes | ip saddr 10.0.0.0/8 accept",
                "drop   |        | ip6 saddr fd00::/8 accept",
                "drop   | passes | tcp dport @open accept",
                "drop   | passes | tcp dport != 22 accept",
                "drop   | passes | limit rate 10/second accept",
                "accept |        | ct count over 10 drop",
                "accept |        | tcp dport 8080 meter m { ip saddr limit rate over 10/second } drop",
                "drop   |        | counter log prefix \"seen\"",
                "drop   | passes | jump services",
                "drop   |        | tcp dport 22 jump services",
                "drop   | passes | ip saddr 10.0.0.1 goto nothing",
                "accept | drops  | tcp dport 8080 drop",
                "accept | drops  | iifname eth0 counter reject",
                "accept |        | ip saddr 10.0.0.1 drop",
                "accept | drops  | goto closed"
            })
    void a_chain_is_reported_only_if_it_definitely_drops_the_packet(String policy, String result, String rule)
            throws Exception {
        String text = rule.endsWith(" accepts it") ? "" : rule + ";";
        NAMESPACES.run(
                "lb",
                "nft 'flush ruleset; table inet filter { set open { type inet_service; }; chain nothing { }; chain closed { drop; };"
                        + " chain services { tcp dport 8080 accept; }; chain input { type filter hook input priority 0;"
                        + " policy " + policy + "; " + text + " }; }'");
        boolean drops = "drops".equals(result) || (result == null && policy.equals("drop"));

        Firewall firewall = NetworkNamespace.run(NAMESPACES.path("lb"), Firewall::ofThisHost)
                .orElseThrow();

        assertThat(firewall.droppingChain(PACKET))
                .isEqualTo(drops ? Optional.of("inet filter input") : Optional.empty());
    }

    /** The test packet is forwarded from eth0 to eth1, and its destination port is unknown. */
    @ParameterizedTest(name = "{0}: {2}")
    @CsvSource(
            delimiter = '|',
            value = {
                "accept | passes | ",
                "drop   |        | ",
                "accept | passes | oifname eth2 drop",
                "accept |        | iifname eth0 oifname eth1 drop",
                "accept |        | ip daddr 10.0.0.0/24 drop",
                "accept |        | tcp dport != 8080 drop",
                "accept |        | tcp flags syn / syn,ack drop",
                "accept |        | limit rate 10/second drop",
                "accept |        | jump closed",
                "accept | passes | udp dport 53 jump closed",
                "accept | passes | ct state established,related accept",
                "accept | passes | tcp dport 8080 counter accept",
                "drop   |        | tcp dport 8080 accept",
                "drop   | passes | iifname eth0 accept",
                "drop   | passes | ct state vmap { new : accept }",
                "drop   |        | ip saddr 10.0.0.0/8 accept"
            })
    void the_firewall_check_passes_only_if_the_rules_are_certain_to_allow_forwarding(
            String policy, String result, String rule) throws Exception {
        NAMESPACES.run(
                "lb",
                "nft 'flush ruleset; table inet filter { chain closed { drop; }; chain forward { type filter hook forward priority 0;"
                        + " policy " + policy + "; " + (rule == null ? "" : rule + ";") + " }; }'");

        assertThat(allowsForwarding()).isEqualTo("passes".equals(result));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "passes | ip     | type nat hook postrouting priority 100; masquerade",
                "       | ip     | type nat hook prerouting priority -100; dnat to 10.0.0.9",
                "       | ip     | type filter hook prerouting priority -300; drop",
                "       | netdev | type filter hook ingress device eth0 priority 0; drop",
                "passes | ip6    | type filter hook forward priority 0; drop",
                "passes | ip     | type filter hook input priority 0; drop"
            })
    void weir_checks_the_rules_of_every_hook_on_the_forwarding_path(String result, String family, String chain)
            throws Exception {
        NAMESPACES.run("lb", "nft 'flush ruleset; table " + family + " other { chain one { " + chain + "; }; }'");

        assertThat(allowsForwarding()).isEqualTo("passes".equals(result));
    }

    private boolean allowsForwarding() throws Exception {
        return NetworkNamespace.run(NAMESPACES.path("lb"), Firewall::ofThisHost)
                .orElseThrow()
                .passes(FirewallPacket.forwarded(Family.V4, "eth0", "eth1"));
    }

    @Test
    void an_nftables_table_with_the_dormant_flag_drops_nothing() throws Exception {
        NAMESPACES.run(
                "lb",
                "nft 'flush ruleset; table inet filter { flags dormant; chain input { type filter hook input priority 0; policy drop; }; }'");

        assertThat(NetworkNamespace.run(NAMESPACES.path("lb"), Firewall::ofThisHost)
                        .orElseThrow()
                        .droppingChain(PACKET))
                .isEmpty();
    }

    @Test
    void a_drop_policy_in_firewalld_is_detected() throws Exception {
        String rules = """
                {"nftables": [{"table": {"family": "inet", "name": "firewalld", "flags": ["owner", "persist"]}},
                 {"chain": {"family": "inet", "table": "firewalld", "name": "input", "hook": "input", "policy": "drop"}}]}""";

        assertThat(Firewall.parse(rules.getBytes(StandardCharsets.UTF_8)).droppingChain(PACKET))
                .contains("inet firewalld input");
    }

    @Test
    void an_oversized_ruleset_is_not_read() throws Exception {
        NAMESPACES.run(
                "lb",
                "(echo 'flush ruleset; table inet filter { chain input { type filter hook input priority 0; policy drop;';"
                        + " for i in $(seq 9000); do echo \"ip saddr 10.1.1.1 tcp dport $i counter accept\"; done; echo '}; }')"
                        + " | nft -f -");

        assertThat(NetworkNamespace.run(NAMESPACES.path("lb"), Firewall::ofThisHost))
                .isEmpty();
    }
}
