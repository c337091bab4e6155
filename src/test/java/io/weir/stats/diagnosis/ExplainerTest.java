// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import static io.weir.model.Protocol.TCP;
import static io.weir.model.Protocol.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.engine.GroupName;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.policy.Weights;
import io.weir.stats.diagnosis.Prediction.Choice;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the text that {@code weir explain} prints for each decision of the data path. Whether the decisions are correct
 * is checked by the lab tests.
 */
class ExplainerTest {

    private static final String FULL_NAT = ":mode :full-nat ";
    private static final String PER_DATAGRAM = FULL_NAT + ":per-datagram true ";
    private static final String CLUSTER = ":cluster {:enabled true :keyring-file \"/k\"} ";
    private static final String BGP = ":bgp {:enabled true} ";
    private static final String ROUTED = ":source-addresses [\"10.9.0.1\"] :source-networks [\"10.9.0.0/28\"]";
    private static final String CLIENT = "198.51.100.7";
    private static final String SOURCE = "10.9.0.1";

    /** A node with one dual-stack proxy, which has two IPv4 targets with connection limits. */
    private record Node(String proxyOptions, String settings, Map<Endpoint, String> steering) {

        Node(String proxyOptions, String settings) {
            this(proxyOptions, settings, Map.of());
        }

        Snapshot snapshot() {
            Desired desired = ConfigFile.parse("""
                    {:proxies [{:name "web" :listen {:addresses ["192.0.2.80" "2001:db8::80"] :port 80} %s
                                :default-target [{:ip "10.0.0.1" :port 80 :max-connections 9}
                                                 {:ip "10.0.0.2" :port 80 :max-connections 9}
                                                 {:ip "2001:db8:2::1" :port 80}]}]
                     :settings {%s}}
                    """.formatted(proxyOptions, settings), "weir.edn");
            Proxy proxy = desired.proxies().getFirst();
            List<TargetStatus> targets = proxy.targets()
                    .limit(2)
                    .map(target -> new TargetStatus(
                            target,
                            Optional.of(Endpoint.parse(target.destination().text())),
                            0,
                            100,
                            new Weights.Reason.Configured()))
                    .toList();
            return new Snapshot(
                    1,
                    true,
                    Optional.of(desired.settings()),
                    List.of(new ProxyStatus(proxy, 0, targets, List.of())),
                    List.of(),
                    Map.of(0, Endpoint.of("10.0.0.1", 80), 1, Endpoint.of("10.0.0.2", 80)),
                    Map.of(0, "web"),
                    Snapshot.NONE.conditions(),
                    Optional.empty(),
                    0,
                    0);
        }

        /**
         * Returns the output of {@code weir explain} for one processing step.
         *
         * @param step the name of the step, such as "target" or "failover"
         * @param source the NAT source address, or empty if the target sees the client's address
         */
        List<String> explain(String step, Protocol protocol, String client, Choice choice, String source) {
            ExplainQuery query = new ExplainQuery(
                    protocol,
                    IpAddress.parse(client),
                    Optional.empty(),
                    peer(client.contains(":") ? "2001:db8::80" : "192.0.2.80", 80),
                    Optional.empty());
            Prediction prediction = new Prediction(
                    Optional.of(0),
                    Optional.of(peer("10.0.0.1", 80)),
                    Optional.empty(),
                    Optional.empty(),
                    choice,
                    Map.of(0, 3, 1, 1),
                    Optional.of(source).filter(text -> !text.isEmpty()).map(text -> peer(text, 0)),
                    Optional.empty(),
                    Optional.empty());
            Explanation explanation = new Explainer(
                            snapshot(),
                            query,
                            prediction,
                            (group, target) -> Optional.ofNullable(steering.get(target))
                                    .filter(_ -> group.equals(new GroupName("web", Optional.empty()))))
                    .explanation("", NodeId::toString, List.of());
            return explanation.steps().stream()
                    .filter(candidate -> candidate.name().equals(step))
                    .map(Explanation.Step::text)
                    .toList();
        }

        List<String> explain(String step, Protocol protocol) {
            return explain(step, protocol, CLIENT, Choice.HASH, proxyOptions.contains(FULL_NAT) ? SOURCE : "");
        }
    }

    private static Flow.Peer peer(String address, int port) {
        return new Flow.Peer(IpAddress.parse(address), port);
    }

    @Test
    void the_explain_command_shows_how_datagrams_are_distributed() {
        Node node = new Node(PER_DATAGRAM, "");
        assertThat(node.explain("target", UDP, CLIENT, Choice.DATAGRAM, SOURCE))
                .containsExactly(
                        "for example 10.0.0.1:80, which gets the next datagram; datagrams are distributed by weight");
        assertThat(node.explain("target", UDP, CLIENT, Choice.TURN, SOURCE))
                .containsExactly(
                        "for example 10.0.0.1:80, which is next in the round robin; each datagram advances it");
        assertThat(node.explain("target", TCP, CLIENT, Choice.TURN, SOURCE))
                .containsExactly("for example 10.0.0.1:80, which is next in the round robin");
    }

    @Test
    void explain_does_not_mention_connection_limits_for_per_datagram_balancing() {
        Node node = new Node(PER_DATAGRAM, "");
        assertThat(node.explain("share", UDP, CLIENT, Choice.DATAGRAM, SOURCE))
                .containsExactly("75.0 % to 10.0.0.1:80", "25.0 % to 10.0.0.2:80");
        assertThat(node.explain("share", TCP))
                .contains("75.0 % to 10.0.0.1:80 while no target has reached :max-connections");
    }

    /** The second row simulates a connection that began on a peer: 10.9.0.2 is that peer's source NAT address. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            10.9.0.1    | :source-addresses ["10.9.0.1"] :source-networks ["10.9.0.0/28"] | 10.9.0.1 lies in :source-networks, so the other nodes continue
            10.9.0.2    | :source-addresses ["10.9.0.1"] :source-networks ["10.9.0.0/28"] | 10.9.0.2 lies in :source-networks, so the other nodes continue
            10.9.1.1    | :source-addresses ["10.9.1.1"] :source-networks ["10.9.0.0/28"] | its connections end if that node dies
            10.9.0.1    | :source-addresses ["10.9.0.1"]                                  | its connections end if that node dies
            192.0.2.80  | :source-addresses ["192.0.2.80"]                                | is the same on all nodes
            192.0.2.251 | :source-networks ["10.9.0.0/28"]                                | end when routers send them to another node
            """)
    void the_explain_command_says_whether_a_source_address_survives_a_failover(
            String source, String settings, String text) {
        assertThat(new Node(FULL_NAT, BGP + CLUSTER + settings).explain("failover", TCP, CLIENT, Choice.HASH, source))
                .singleElement()
                .asString()
                .contains(text);
    }

    @Test
    void the_explain_command_mentions_failover_only_for_full_nat_with_bgp() {
        assertThat(new Node(FULL_NAT, CLUSTER + ROUTED).explain("failover", TCP))
                .isEmpty();
        assertThat(new Node(FULL_NAT, BGP + ROUTED).explain("failover", TCP)).isEmpty();
        assertThat(new Node("", BGP + CLUSTER + ROUTED).explain("failover", TCP))
                .isEmpty();
        // Per-datagram UDP has no connections to preserve, so failover is not mentioned.
        Node perDatagram = new Node(PER_DATAGRAM, BGP + CLUSTER + ROUTED);
        assertThat(perDatagram.explain("failover", UDP)).isEmpty();
        assertThat(perDatagram.explain("failover", TCP)).hasSize(1);
    }

    @Test
    void explain_says_when_an_idle_tcp_connection_will_be_reset() {
        Node node = new Node(":on-idle :reset :connection-timeout-sec 60", "");
        assertThat(node.explain("idle", TCP)).containsExactly("both ends are reset after 60 s without a packet");
        assertThat(node.explain("idle", UDP)).isEmpty();
        assertThat(new Node(":on-idle :reset", "").explain("idle", TCP))
                .containsExactly("both ends are reset after 300 s without a packet");
        assertThat(new Node(":connection-timeout-sec 60", "").explain("idle", TCP))
                .isEmpty();
    }

    @Test
    void the_explanation_mentions_translation_between_ipv4_and_ipv6() {
        Node node = new Node(FULL_NAT, "");
        assertThat(node.explain("source", TCP, "2001:db8:1::7", Choice.HASH, SOURCE))
                .containsExactly("the target sees 10.9.0.1; packets are translated from IPv6 to IPv4");
        assertThat(node.explain("source", TCP, CLIENT, Choice.HASH, "2001:db8:9::1"))
                .containsExactly("the target sees 2001:db8:9::1; packets are translated from IPv4 to IPv6");
        assertThat(node.explain("source", TCP)).containsExactly("the target sees 10.9.0.1");
    }

    @Test
    void explain_mentions_fragmentation_only_for_ipv4_udp_in_full_nat_or_dsr() {
        Node node = new Node(FULL_NAT, "");
        assertThat(node.explain("size", UDP)).singleElement().asString().endsWith("is fragmented");
        assertThat(new Node(":mode :dsr :encapsulation :ipip", "").explain("size", UDP))
                .hasSize(1);
        assertThat(node.explain("size", TCP)).isEmpty();
        assertThat(node.explain("size", UDP, "2001:db8:1::7", Choice.HASH, SOURCE))
                .isEmpty();
        assertThat(new Node("", "").explain("size", UDP)).isEmpty();
    }

    @Test
    void explain_shows_the_reason_for_each_target_weight_during_a_rebalance() {
        assertThat(new Node("", "", Map.of(Endpoint.of("10.0.0.1", 80), "rebalancing")).explain("group", TCP))
                .containsExactly(
                        "10.0.0.1:80 has the weight 100: rebalancing", "10.0.0.2:80 has the weight 100: as configured");
    }
}
