// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.dataplane.host.RoutesToTargets.Route;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.model.SourceUse;
import io.weir.model.SourceUse.Origin;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the diagnosis of source address problems. The simulated host has the address 192.0.2.251 on eth0. One target is
 * on the same subnet, and one is behind a router.
 */
class SourceObstaclesTest {

    private static final IpAddress OWN = IpAddress.parse("192.0.2.251");
    private static final IpAddress VIP = IpAddress.parse("192.0.2.80");
    private static final IpAddress SPARE = IpAddress.parse("192.0.2.81");
    private static final Cidr NETWORK = Cidr.parse("192.0.2.0/24");
    private static final Endpoint NEAR = Endpoint.of("192.0.2.21", 80);
    private static final Endpoint FAR = Endpoint.of("10.0.0.1", 80);
    private static final String FULL = ":mode :full-nat ";
    private static final String LISTED = FULL + ":source-addresses [\"192.0.2.81\"]";
    private static final String V6_VIP = "\"2001:db8::80\"";
    private static final String PAIR = ":vrrp-notify-fifo \"/run/weir/vrrp\"";

    private static final String BGP = ":bgp {:enabled true} :cluster {:enabled true :keyring-file \"/k\"} ";

    private record Node(Desired desired, Endpoint target, HostAddresses host) {

        static Node of(String keys, String settings, Endpoint target, IpAddress... more) {
            return at("\"192.0.2.80\"", keys, settings, target, more);
        }

        static Node at(String vips, String keys, String settings, Endpoint target, IpAddress... more) {
            Map<IpAddress, String> own =
                    Stream.concat(Stream.of(OWN), Stream.of(more)).collect(Collectors.toMap(one -> one, _ -> "eth0"));
            return new Node(
                    ConfigFile.parse("""
                    {:proxies [{:name "web" :listen {:interfaces ["eth0"] :addresses [%s] :port 80}
                                :default-target {:ip "%s" :port 80} %s}] :settings {%s}}
                    """.formatted(vips, target.address(), keys, settings), "weir.edn"),
                    target,
                    new HostAddresses(own.keySet(), own, Set.of(NETWORK)));
        }

        Proxy proxy() {
            return desired.proxies().getFirst();
        }

        static Optional<Route> route(Endpoint to) {
            return Optional.of(new Route(OWN, Optional.of(NETWORK).filter(network -> network.contains(to.address()))));
        }

        SourceObstacles check(Proxy proxy) {
            // The fake route lookup returns no route for a target that is on this host.
            return new SourceObstacles(
                    proxy,
                    Set.of(target),
                    desired.settings(),
                    host,
                    Map.of(target, "eth0"),
                    to -> route(to).filter(_ -> !host.has(to.address())));
        }

        List<SourceUse> uses() {
            return new SourceUses(proxy(), desired.settings(), host, Node::route).towards(List.of(target));
        }

        Stream<String> obstacles(boolean catchesReplies) {
            return check(proxy()).problems(_ -> catchesReplies).map(Finding::text);
        }

        Stream<String> risks(IpAddress... moving) {
            return HostListeners.rejoined(HostListeners.resolved(Stream.of(proxy())))
                    .flatMap(part -> check(part).risks(() -> Optional.of(Set.of(moving))))
                    .map(Finding::text);
        }
    }

    private static SourceUse use(IpAddress address, Origin origin) {
        return new SourceUse("web", Optional.of(address), origin, 1);
    }

    @Test
    void the_VIP_is_the_default_nat_source_only_for_targets_in_the_same_subnet() {
        assertThat(Node.of(LISTED, "", NEAR).uses()).containsExactly(use(SPARE, Origin.LISTED));
        assertThat(Node.of(FULL, ":source-addresses [\"192.0.2.81\"]", NEAR).uses())
                .containsExactly(use(SPARE, Origin.LISTED));
        assertThat(Node.of(FULL + ":source-addresses :auto", ":source-addresses [\"192.0.2.81\"]", NEAR)
                        .uses())
                .containsExactly(use(VIP, Origin.VIP));
        assertThat(Node.of(FULL, "", FAR).uses()).containsExactly(use(OWN, Origin.HOST));
        assertThat(Node.of("", "", FAR).uses()).isEmpty();
    }

    @Test
    void nat_from_IPv6_to_IPv4_prefers_an_IPv4_VIP_as_its_source_address() {
        assertThat(Node.at(V6_VIP, FULL, "", NEAR).uses()).containsExactly(use(OWN, Origin.HOST));
        assertThat(Node.at(V6_VIP, LISTED, "", NEAR).uses()).containsExactly(use(SPARE, Origin.LISTED));
        assertThat(Node.at(V6_VIP + " \"192.0.2.80\"", FULL, "", NEAR).uses()).containsExactly(use(VIP, Origin.VIP));
        assertThat(Node.at(V6_VIP + " \"198.51.100.80\" \"192.0.2.80\"", FULL, "", NEAR)
                        .uses())
                .containsExactly(use(VIP, Origin.VIP), use(OWN, Origin.HOST));
    }

    @Test
    void a_local_target_gets_source_nat_only_when_translating_between_IPv4_and_IPv6() {
        Endpoint local = Endpoint.of("192.0.2.251", 80);

        assertThat(Node.at(V6_VIP, FULL, "", local).uses()).containsExactly(use(OWN, Origin.HOST));
        assertThat(Node.of(FULL + ":cross-family true", "", local).uses()).isEmpty();
    }

    @Test
    void weir_warns_if_a_cross_family_proxy_uses_a_source_address_that_cannot_fail_over() {
        assertThat(Node.at(V6_VIP, FULL, PAIR, NEAR).risks(IpAddress.parse("2001:db8::80")))
                .singleElement()
                .asString()
                .startsWith("the source address 192.0.2.251 of web does not move");
        assertThat(Node.at(V6_VIP + " \"192.0.2.80\"", FULL, PAIR, NEAR).risks(VIP))
                .isEmpty();
    }

    @Test
    void a_missing_nat_source_address_is_an_error_only_if_this_host_holds_the_VIP() {
        assertThat(Node.of(LISTED, PAIR, NEAR, VIP).obstacles(true))
                .singleElement()
                .asString()
                .contains("ip address add 192.0.2.81/32 dev eth0");
        assertThat(Node.of(LISTED, PAIR, NEAR, VIP, SPARE).obstacles(true)).isEmpty();
        assertThat(Node.of(LISTED, PAIR, NEAR).obstacles(true)).isEmpty();
    }

    @Test
    void using_a_target_address_as_a_nat_source_address_is_an_error() {
        assertThat(Node.of(FULL + ":source-addresses [\"192.0.2.21\"]", "", NEAR, VIP)
                        .obstacles(true))
                .singleElement()
                .asString()
                .contains("is the address of a target");
    }

    @Test
    void direct_server_return_needs_a_tunnel_to_reach_a_target_in_another_subnet() {
        assertThat(Node.of(":mode :dsr", "", FAR).obstacles(true))
                .singleElement()
                .asString()
                .endsWith("write :encapsulation :ipip");
        assertThat(Node.of(":mode :dsr :encapsulation :ipip", "", FAR).obstacles(true))
                .isEmpty();
        assertThat(Node.of(":mode :dsr", "", NEAR).obstacles(true)).isEmpty();
        assertThat(Node.of(":mode :dsr", "", NEAR).risks()).isEmpty();
    }

    @Test
    void it_is_an_error_if_replies_arrive_on_an_interface_without_the_data_path() {
        assertThat(Node.of(FULL, "", FAR).obstacles(false))
                .singleElement()
                .asString()
                .endsWith("add it to :reply-interfaces");
    }

    @Test
    void a_nat_source_address_that_does_not_fail_over_with_the_VIP_causes_a_warning() {
        assertThat(Node.of(FULL, PAIR, FAR).risks(VIP))
                .singleElement()
                .asString()
                .startsWith("the source address 192.0.2.251 of web does not move");
        assertThat(Node.of(LISTED, PAIR, FAR).risks(VIP))
                .singleElement()
                .asString()
                .startsWith("the source address 192.0.2.81 of web does not move");
        assertThat(Node.of(LISTED, PAIR, FAR).risks(VIP, SPARE)).isEmpty();
        assertThat(Node.of(FULL, PAIR, NEAR).risks(VIP)).isEmpty();
        assertThat(Node.of(FULL, "", FAR).risks()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''                             | ''                                                                 | end when routers send them to another node
            ''                             | :source-addresses ["192.0.2.251"]                                  | end if that node dies
            ''                             | :source-addresses ["10.9.1.1"] :source-networks ["10.9.0.0/28"]    | end if that node dies
            ''                             | :source-addresses ["192.0.2.81"] :source-networks ["192.0.2.80/28"] | overlaps 192.0.2.0/24
            ''                             | :source-addresses ["192.0.3.1"] :source-networks ["192.0.0.0/22"]  | overlaps 192.0.2.0/24
            ''                             | :source-addresses ["192.0.2.80"]                                   | is the same on all nodes
            :source-addresses ["10.9.0.1"] | :revisions true :source-networks ["10.9.0.0/28"]                   | is the same on all nodes
            """)
    void nat_source_addresses_that_are_unsafe_with_BGP_cause_a_warning(String keys, String settings, String warning) {
        assertThat(Node.of(FULL + keys, BGP + settings, FAR).risks())
                .singleElement()
                .asString()
                .contains(warning);
    }

    @Test
    void an_address_in_a_nat_source_network_need_not_be_assigned_to_an_interface() {
        Node node = Node.of(FULL, BGP + ":source-addresses [\"10.9.0.1\"] :source-networks [\"10.9.0.0/28\"]", FAR);
        assertThat(node.risks()).isEmpty();
        assertThat(node.obstacles(true)).isEmpty();
    }

    @Test
    void weir_warns_if_a_local_target_needs_an_IPv6_source_address_that_the_host_lacks() {
        // A target on this host normally sees the client's own address. But here the clients use IPv4 and the target
        // uses IPv6, so Weir needs an IPv6 source address.
        String settings = BGP + ":source-addresses [\"2001:db8:9::1\"] :source-networks [\"2001:db8:9::/64\"]";
        Endpoint local = Endpoint.of("2001:db8::251", 80);

        assertThat(Node.of(FULL, settings, local, local.address()).risks())
                .singleElement()
                .asString()
                .endsWith("ip address add 2001:db8:9::1/128 dev lo");
        assertThat(Node.of(FULL, settings, local, local.address(), IpAddress.parse("2001:db8:9::1"))
                        .risks())
                .isEmpty();
    }

    @Test
    void a_target_address_inside_a_nat_source_network_is_an_error() {
        assertThat(Node.of(FULL, BGP + ":source-networks [\"10.0.0.0/28\"]", FAR)
                        .obstacles(true))
                .singleElement()
                .asString()
                .startsWith("the target 10.0.0.1:80 of web lies in :source-networks");
    }

    @Test
    void hairpin_is_recommended_if_targets_are_in_the_same_subnet_as_the_listener() {
        assertThat(Node.of("", "", NEAR).risks())
                .singleElement()
                .asString()
                .startsWith("clients in 192.0.2.0/24 are not served")
                .endsWith(":hairpin true");
        assertThat(Node.of(":hairpin true", "", NEAR).risks()).isEmpty();
        assertThat(Node.of("", "", FAR).risks()).isEmpty();
    }
}
