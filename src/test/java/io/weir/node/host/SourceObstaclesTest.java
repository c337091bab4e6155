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

    private static final IpAddress HOST_ADDRESS = IpAddress.parse("192.0.2.251");
    private static final IpAddress VIP = IpAddress.parse("192.0.2.80");
    private static final IpAddress SPARE = IpAddress.parse("192.0.2.81");
    private static final Cidr NETWORK = Cidr.parse("192.0.2.0/24");
    private static final Endpoint ON_LINK = Endpoint.of("192.0.2.21", 80);
    private static final Endpoint ROUTED = Endpoint.of("10.0.0.1", 80);
    private static final String FULL_NAT = ":mode :full-nat ";
    private static final String EXPLICIT_SOURCE = FULL_NAT + ":source-addresses [\"192.0.2.81\"]";
    private static final String V6_VIP = "\"2001:db8::80\"";
    private static final String VRRP = ":vrrp-notify-fifo \"/run/weir/vrrp\"";

    private static final String BGP = ":bgp {:enabled true} :cluster {:enabled true :keyring-file \"/k\"} ";

    private record Node(Desired desired, Endpoint target, HostAddresses host) {

        static Node of(String options, String settings, Endpoint target, IpAddress... extraAddresses) {
            return withVips("\"192.0.2.80\"", options, settings, target, extraAddresses);
        }

        static Node withVips(
                String vips, String options, String settings, Endpoint target, IpAddress... extraAddresses) {
            Map<IpAddress, String> localAddresses = Stream.concat(Stream.of(HOST_ADDRESS), Stream.of(extraAddresses))
                    .collect(Collectors.toMap(address -> address, _ -> "eth0"));
            return new Node(
                    ConfigFile.parse("""
                    {:proxies [{:name "web" :listen {:interfaces ["eth0"] :addresses [%s] :port 80}
                                :default-target {:ip "%s" :port 80} %s}] :settings {%s}}
                    """.formatted(vips, target.address(), options, settings), "weir.edn"),
                    target,
                    new HostAddresses(localAddresses.keySet(), localAddresses, Set.of(NETWORK)));
        }

        Proxy proxy() {
            return desired.proxies().getFirst();
        }

        static Optional<Route> route(Endpoint destination) {
            return Optional.of(new Route(
                    HOST_ADDRESS, Optional.of(NETWORK).filter(network -> network.contains(destination.address()))));
        }

        SourceChecks check(Proxy proxy) {
            // The fake route lookup returns no route for a target that is on this host.
            return new SourceChecks(
                    proxy,
                    Set.of(target),
                    desired.settings(),
                    host,
                    Map.of(target, "eth0"),
                    destination -> route(destination).filter(_ -> !host.has(destination.address())));
        }

        List<SourceUse> uses() {
            return new SourceUses(proxy(), desired.settings(), host, Node::route).forTargets(List.of(target));
        }

        Stream<String> problems(boolean handlesReplies) {
            return check(proxy()).problems(_ -> handlesReplies).map(Finding::text);
        }

        Stream<String> risks(IpAddress... floatingAddresses) {
            return HostListeners.mergeCrossFamily(HostListeners.expand(Stream.of(proxy())))
                    .flatMap(part -> check(part).risks(() -> Optional.of(Set.of(floatingAddresses))))
                    .map(Finding::text);
        }
    }

    private static SourceUse use(IpAddress address, Origin origin) {
        return new SourceUse("web", Optional.of(address), origin, 1);
    }

    @Test
    void the_nat_source_defaults_to_the_VIP_only_if_the_target_is_in_the_same_subnet() {
        assertThat(Node.of(EXPLICIT_SOURCE, "", ON_LINK).uses()).containsExactly(use(SPARE, Origin.LISTED));
        assertThat(Node.of(FULL_NAT, ":source-addresses [\"192.0.2.81\"]", ON_LINK)
                        .uses())
                .containsExactly(use(SPARE, Origin.LISTED));
        assertThat(Node.of(FULL_NAT + ":source-addresses :auto", ":source-addresses [\"192.0.2.81\"]", ON_LINK)
                        .uses())
                .containsExactly(use(VIP, Origin.VIP));
        assertThat(Node.of(FULL_NAT, "", ROUTED).uses()).containsExactly(use(HOST_ADDRESS, Origin.HOST));
        assertThat(Node.of("", "", ROUTED).uses()).isEmpty();
    }

    @Test
    void nat_from_IPv6_to_IPv4_prefers_an_IPv4_VIP_as_its_source_address() {
        assertThat(Node.withVips(V6_VIP, FULL_NAT, "", ON_LINK).uses()).containsExactly(use(HOST_ADDRESS, Origin.HOST));
        assertThat(Node.withVips(V6_VIP, EXPLICIT_SOURCE, "", ON_LINK).uses())
                .containsExactly(use(SPARE, Origin.LISTED));
        assertThat(Node.withVips(V6_VIP + " \"192.0.2.80\"", FULL_NAT, "", ON_LINK)
                        .uses())
                .containsExactly(use(VIP, Origin.VIP));
        assertThat(Node.withVips(V6_VIP + " \"198.51.100.80\" \"192.0.2.80\"", FULL_NAT, "", ON_LINK)
                        .uses())
                .containsExactly(use(VIP, Origin.VIP), use(HOST_ADDRESS, Origin.HOST));
    }

    @Test
    void a_local_target_gets_source_nat_only_when_translating_between_IPv4_and_IPv6() {
        Endpoint local = Endpoint.of("192.0.2.251", 80);

        assertThat(Node.withVips(V6_VIP, FULL_NAT, "", local).uses()).containsExactly(use(HOST_ADDRESS, Origin.HOST));
        assertThat(Node.of(FULL_NAT + ":cross-family true", "", local).uses()).isEmpty();
    }

    @Test
    void weir_warns_if_the_ipv4_source_address_cannot_fail_over() {
        assertThat(Node.withVips(V6_VIP, FULL_NAT, VRRP, ON_LINK).risks(IpAddress.parse("2001:db8::80")))
                .singleElement()
                .asString()
                .startsWith("the source address 192.0.2.251 of web does not move");
        assertThat(Node.withVips(V6_VIP + " \"192.0.2.80\"", FULL_NAT, VRRP, ON_LINK)
                        .risks(VIP))
                .isEmpty();
    }

    @Test
    void a_missing_nat_source_address_is_an_error_only_if_this_host_holds_the_VIP() {
        assertThat(Node.of(EXPLICIT_SOURCE, VRRP, ON_LINK, VIP).problems(true))
                .singleElement()
                .asString()
                .contains("ip address add 192.0.2.81/32 dev eth0");
        assertThat(Node.of(EXPLICIT_SOURCE, VRRP, ON_LINK, VIP, SPARE).problems(true))
                .isEmpty();
        assertThat(Node.of(EXPLICIT_SOURCE, VRRP, ON_LINK).problems(true)).isEmpty();
    }

    @Test
    void using_a_target_address_as_a_nat_source_address_is_an_error() {
        assertThat(Node.of(FULL_NAT + ":source-addresses [\"192.0.2.21\"]", "", ON_LINK, VIP)
                        .problems(true))
                .singleElement()
                .asString()
                .contains("is the address of a target");
    }

    @Test
    void direct_server_return_needs_a_tunnel_to_reach_a_target_in_another_subnet() {
        assertThat(Node.of(":mode :dsr", "", ROUTED).problems(true))
                .singleElement()
                .asString()
                .endsWith("write :encapsulation :ipip");
        assertThat(Node.of(":mode :dsr :encapsulation :ipip", "", ROUTED).problems(true))
                .isEmpty();
        assertThat(Node.of(":mode :dsr", "", ON_LINK).problems(true)).isEmpty();
        assertThat(Node.of(":mode :dsr", "", ON_LINK).risks()).isEmpty();
    }

    @Test
    void a_problem_is_reported_if_weir_is_not_attached_to_the_reply_interface() {
        assertThat(Node.of(FULL_NAT, "", ROUTED).problems(false))
                .singleElement()
                .asString()
                .endsWith("add it to :reply-interfaces");
    }

    @Test
    void weir_warns_if_a_nat_source_address_does_not_fail_over_with_the_VIP() {
        assertThat(Node.of(FULL_NAT, VRRP, ROUTED).risks(VIP))
                .singleElement()
                .asString()
                .startsWith("the source address 192.0.2.251 of web does not move");
        assertThat(Node.of(EXPLICIT_SOURCE, VRRP, ROUTED).risks(VIP))
                .singleElement()
                .asString()
                .startsWith("the source address 192.0.2.81 of web does not move");
        assertThat(Node.of(EXPLICIT_SOURCE, VRRP, ROUTED).risks(VIP, SPARE)).isEmpty();
        assertThat(Node.of(FULL_NAT, VRRP, ON_LINK).risks(VIP)).isEmpty();
        assertThat(Node.of(FULL_NAT, "", ROUTED).risks()).isEmpty();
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
    void nat_source_addresses_that_are_unsafe_with_BGP_cause_a_warning(
            String options, String settings, String warning) {
        assertThat(Node.of(FULL_NAT + options, BGP + settings, ROUTED).risks())
                .singleElement()
                .asString()
                .contains(warning);
    }

    @Test
    void a_nat_source_address_inside_the_configured_source_networks_causes_no_warning() {
        Node node =
                Node.of(FULL_NAT, BGP + ":source-addresses [\"10.9.0.1\"] :source-networks [\"10.9.0.0/28\"]", ROUTED);
        assertThat(node.risks()).isEmpty();
        assertThat(node.problems(true)).isEmpty();
    }

    @Test
    void ipv4_clients_of_a_local_ipv6_target_need_a_source_address_on_this_host() {
        // A target on this host normally sees the client's own address. But here the clients use IPv4 and the target
        // uses IPv6, so Weir needs an IPv6 source address.
        String settings = BGP + ":source-addresses [\"2001:db8:9::1\"] :source-networks [\"2001:db8:9::/64\"]";
        Endpoint local = Endpoint.of("2001:db8::251", 80);

        assertThat(Node.of(FULL_NAT, settings, local, local.address()).risks())
                .singleElement()
                .asString()
                .endsWith("ip address add 2001:db8:9::1/128 dev lo");
        assertThat(Node.of(FULL_NAT, settings, local, local.address(), IpAddress.parse("2001:db8:9::1"))
                        .risks())
                .isEmpty();
    }

    @Test
    void a_target_address_inside_a_nat_source_network_is_an_error() {
        assertThat(Node.of(FULL_NAT, BGP + ":source-networks [\"10.0.0.0/28\"]", ROUTED)
                        .problems(true))
                .singleElement()
                .asString()
                .startsWith("the target 10.0.0.1:80 of web lies in :source-networks");
    }

    @Test
    void hairpin_is_recommended_if_targets_are_in_the_same_subnet_as_the_listener() {
        assertThat(Node.of("", "", ON_LINK).risks())
                .singleElement()
                .asString()
                .startsWith("clients in 192.0.2.0/24 are not served")
                .endsWith(":hairpin true");
        assertThat(Node.of(":hairpin true", "", ON_LINK).risks()).isEmpty();
        assertThat(Node.of("", "", ROUTED).risks()).isEmpty();
    }
}
