package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.setup.Network.IfAddress;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Listen;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.node.host.FilterChecks.Service;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests the diagnosis of a host with clients on eth0, a target behind eth1, and a default-drop firewall. */
class ObstaclesTest {

    private static final String DROP_RULESET = """
            {"nftables": [
              {"chain": {"family": "ip", "table": "filter", "name": "INPUT", "hook": "input", "policy": "drop"}},
              {"chain": {"family": "ip", "table": "filter", "name": "FORWARD", "hook": "forward", "policy": "drop"}},
              {"rule": {"family": "ip", "table": "filter", "chain": "INPUT", "expr": [
                {"match": {"op": "==", "left": {"payload": {"protocol": "tcp", "field": "dport"}}, "right": 81}},
                {"accept": null}]}}]}
            """;

    private static final Endpoint REMOTE_TARGET = Endpoint.of("10.1.0.2", 8080);
    private static final Listen WEB = listen("10.0.0.80", Set.of(Protocol.TCP, Protocol.UDP));

    private static Listen listen(String vip, Set<Protocol> protocols) {
        return new Listen(List.of("eth0"), 80, Optional.of(IpAddress.parse(vip)), protocols);
    }

    private static FilterChecks host(Map<String, String> sysctls) throws IOException {
        return new FilterChecks(
                Optional.of(Firewall.parse(DROP_RULESET.getBytes(StandardCharsets.UTF_8))),
                List.of(
                        interfaceAddress("eth0", "10.0.0.1/24"),
                        interfaceAddress("eth1", "10.1.0.1/24"),
                        interfaceAddress("lo", "10.0.0.80/32")),
                new Forwarding(name -> sysctls.getOrDefault(name, ""), _ -> List.of()));
    }

    private static IfAddress interfaceAddress(String name, String address) {
        return new IfAddress(name, IpAddress.parse(address.split("/")[0]), Cidr.parse(address));
    }

    private static List<String> problems(Listen listen, Endpoint target, boolean handlesReplies) throws IOException {
        return Finding.texts(host(Map.of())
                .check(
                        List.of(new Service(listen, Set.of(target))),
                        Map.of(REMOTE_TARGET, "eth1"),
                        _ -> handlesReplies));
    }

    @Test
    void a_firewall_does_not_affect_the_packets_that_the_data_path_forwards() throws IOException {
        assertThat(problems(WEB, REMOTE_TARGET, true)).isEmpty();
    }

    @Test
    void a_firewall_without_a_forward_chain_is_not_suspected_of_dropping_replies() throws IOException {
        Firewall inputOnly =
                Firewall.parse(DROP_RULESET.replace("\"forward\"", "\"input\"").getBytes(StandardCharsets.UTF_8));
        Forwarding forwarding = new Forwarding(_ -> "", _ -> List.of());

        assertThat(host(Map.of()).mayDropReplies()).isTrue();
        assertThat(new FilterChecks(Optional.of(inputOnly), List.of(), forwarding).mayDropReplies())
                .isFalse();
        assertThat(new FilterChecks(Optional.empty(), List.of(), forwarding).mayDropReplies())
                .isFalse();
    }

    @Test
    void a_firewall_that_blocks_the_port_of_a_local_target_is_reported() throws IOException {
        assertThat(problems(WEB, Endpoint.of("127.0.0.1", 8080), true))
                .containsExactly(
                        "the firewall (ip filter INPUT) drops client traffic to the target 127.0.0.1:8080 on this"
                                + " host: accept it there, as with nft insert rule ip filter INPUT iifname \"eth0\" tcp dport 8080"
                                + " accept");
        assertThat(problems(WEB, Endpoint.of("10.1.0.1", 8080), true)).hasSize(1);
        assertThat(problems(WEB, Endpoint.of("127.0.0.1", 81), true))
                .as("TCP is accepted, and the target may not use UDP")
                .isEmpty();
        assertThat(problems(listen("10.0.0.80", Set.of(Protocol.UDP)), Endpoint.of("127.0.0.1", 81), true))
                .singleElement()
                .asString()
                .endsWith("udp dport 81 accept");
    }

    @Test
    void if_a_target_has_no_port_the_firewall_check_uses_the_listener_ports() throws IOException {
        Endpoint portless = Endpoint.withoutPort("127.0.0.1");
        assertThat(problems(listen(PortRange.of(5060), new PortRange(10000, 10100)), portless, true))
                .singleElement()
                .asString()
                .contains("the target 127.0.0.1:any on this host")
                .endsWith("tcp dport { 5060,10000-10100 } accept");
        assertThat(problems(listen(new PortRange(82, 90)), portless, true))
                .singleElement()
                .asString()
                .endsWith("tcp dport 82-90 accept");
        assertThat(problems(listen(new PortRange(81, 90)), portless, true)).isEmpty();
    }

    private static Listen listen(PortRange... ports) {
        return new Listen(
                List.of("eth0"), List.of(ports), Optional.of(IpAddress.parse("10.0.0.80")), Set.of(Protocol.TCP));
    }

    @Test
    void weir_warns_when_the_firewall_blocks_replies_from_a_target() throws IOException {
        assertThat(problems(WEB, REMOTE_TARGET, false))
                .containsExactly(
                        "the firewall (ip filter FORWARD) drops the replies of the target 10.1.0.2:8080, which the data"
                                + " path does not handle on eth1: accept it there, as with nft insert rule ip filter FORWARD iifname"
                                + " \"eth1\" tcp sport 8080 accept");
    }

    @Test
    void a_problem_is_reported_if_arp_ignore_suppresses_arp_replies_for_the_vip() throws IOException {
        List<Service> web = List.of(new Service(WEB, Set.of(REMOTE_TARGET)));
        Map<String, String> arpIgnoreOn = Map.of("ipv4/conf/all/arp_ignore", "0", "ipv4/conf/eth0/arp_ignore", "1");
        assertThat(host(arpIgnoreOn).check(web, Map.of(), _ -> true))
                .containsExactly(Finding.problem(
                        "net.ipv4.conf.eth0.arp_ignore keeps this host from answering ARP requests for 10.0.0.80 on"
                                + " eth0, because lo has the address: set it to 0, or move the address to eth0"));
        assertThat(host(Map.of("ipv4/conf/eth0/arp_ignore", "0")).check(web, Map.of(), _ -> true))
                .isEmpty();
        List<Service> unassignedVip =
                List.of(new Service(listen("192.0.2.80", Set.of(Protocol.TCP)), Set.of(REMOTE_TARGET)));
        assertThat(host(arpIgnoreOn).check(unassignedVip, Map.of(), _ -> true)).isEmpty();
    }

    @Test
    void firewall_warnings_suggest_a_fix() throws Exception {
        assertThat(adviceIfInputIsDroppedIn("firewalld"))
                .containsExactly(
                        "firewalld drops connections from peers: firewall-cmd --permanent --add-port=7946/tcp && firewall-cmd --reload",
                        "firewalld drops VRRP adverts: firewall-cmd --permanent --add-protocol=vrrp && firewall-cmd --reload",
                        "firewalld drops the routers' BFD packets: firewall-cmd --permanent --add-port=3784/udp && firewall-cmd --reload");
        String nft =
                "the firewall (inet filter in) drops %s: accept them there, as with nft insert rule inet filter in iifname \"eth0\" %s accept";
        assertThat(adviceIfInputIsDroppedIn("filter"))
                .containsExactly(
                        nft.formatted("connections from peers", "tcp dport 7946"),
                        nft.formatted("VRRP adverts", "meta l4proto 112"),
                        nft.formatted("the routers' BFD packets", "udp dport 3784"));
    }

    private static List<String> adviceIfInputIsDroppedIn(String table) throws Exception {
        String rules = """
                {"nftables": [{"chain":
                  {"family": "inet", "table": "%s", "name": "in", "hook": "input", "policy": "drop"}}]}""".formatted(table);
        Firewall firewall = Firewall.parse(rules.getBytes(StandardCharsets.UTF_8));
        FilterChecks host = new FilterChecks(Optional.of(firewall), List.of(), new Forwarding(_ -> "", _ -> List.of()));
        return Finding.texts(List.of(
                host.checkPeers("eth0", Family.V4, 7946).orElseThrow(),
                host.checkAdverts("eth0", Family.V4).orElseThrow(),
                host.checkBfd("eth0", Family.V4).orElseThrow()));
    }
}
