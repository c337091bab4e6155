// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.lab.OfficeNetwork.DualStack;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests clients that run on the balancer itself. They must be served even in native XDP mode, which the loopback
 * interface does not support.
 */
@LabTest
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class LocalClientsTest {

    private static final DualStack LOOPBACK = OfficeNetwork.LOOPBACK;
    private static final String FULL_NAT_LOCAL = ":mode :full-nat :local-clients true";
    private static final String API_SETTINGS = ":admin-api {:enabled true}";
    private static final int TARGET_PORT = Site.SERVER_PORT;

    private static OfficeNetwork office;
    private static Program node;
    private static DetachCheck detachCheck;

    /**
     * The source port for the next UDP client. Each client needs a fresh port, so that its flow does not conflict with
     * an earlier flow to the same target.
     */
    private static int nextUdpPort = 40_000;

    @BeforeAll
    static void build() {
        office = new OfficeNetwork(XdpMode.NATIVE);
        detachCheck = new DetachCheck(office.balancer, office.weir, "eth0");
        Backend.start(office.far, "far", TARGET_PORT);
        // Bind to each address separately, because a wildcard UDP socket would reply from the wrong address.
        Stream.of(LOOPBACK, OfficeNetwork.BALANCER)
                .flatMap(addresses -> addresses.both().stream())
                .forEach(ip -> Backend.start(office.balancer, "lb", new InetSocketAddress(ip, TARGET_PORT)));
        // Start without loopback targets. They make Weir change sysctls, and the first tests of this class must pass
        // without those changes.
        node = office.startNode(
                wildcardProxy(80, OfficeNetwork.FAR.both(), FULL_NAT_LOCAL)
                        + wildcardProxy(83, OfficeNetwork.FAR.both(), ":hairpin true :local-clients true")
                        + wildcardProxy(85, OfficeNetwork.FAR.both(), ":mode :full-nat")
                        + wildcardProxy(86, List.of(OfficeNetwork.FAR.v4()), FULL_NAT_LOCAL)
                        + OfficeNetwork.proxies(87, OfficeNetwork.FAR, TARGET_PORT, FULL_NAT_LOCAL)
                        + OfficeNetwork.proxies(88, OfficeNetwork.FAR, TARGET_PORT, ":local-clients true")
                        + wildcardProxy(90, OfficeNetwork.FAR.both(), ":local-clients true")
                        + wildcardProxy(89, OfficeNetwork.FAR.both(), FULL_NAT_LOCAL + " :allow [\"127.0.0.1\"]"),
                "");
    }

    private static String wildcardProxy(int port, List<String> targets, String options) {
        return """
                {:name "p%d" :listen {:interfaces ["eth0"] :address :local :port %<d} :default-target [%s] %s}
                """.formatted(
                        port,
                        String.join(
                                " ",
                                targets.stream()
                                        .map(ip -> "{:ip \"%s\" :port %d}".formatted(ip, TARGET_PORT))
                                        .toList()),
                        options);
    }

    @AfterAll
    static void close() {
        office.close();
    }

    private static void assertServed(DualStack address, int port, String server) throws IOException {
        for (String ip : address.both()) {
            try (EchoClient tcp = EchoClient.tcp(office.balancer, ip, port);
                    EchoClient udp = EchoClient.udp(office.balancer, new InetSocketAddress(nextUdpPort++), ip, port)) {
                assertThat(tcp.requestDetails().server())
                        .as("TCP to %s:%d", ip, port)
                        .isEqualTo(server);
                assertThat(udp.requestDetails().server())
                        .as("UDP to %s:%d", ip, port)
                        .isEqualTo(server);
            }
        }
    }

    @Test
    @Order(5)
    void a_wildcard_listener_serves_local_clients_on_loopback_and_host_addresses() throws IOException {
        for (DualStack address : List.of(LOOPBACK, OfficeNetwork.BALANCER)) {
            assertServed(address, 80, "far");
            assertServed(address, 83, "far");
        }
    }

    @Test
    @Order(6)
    void a_reload_can_add_local_targets_and_enable_local_clients() throws IOException {
        office.weir.reload(office.configuration(
                wildcardProxy(81, LOOPBACK.both(), FULL_NAT_LOCAL)
                        + wildcardProxy(82, OfficeNetwork.BALANCER.both(), FULL_NAT_LOCAL)
                        + wildcardProxy(84, LOOPBACK.both(), ":local-clients true")
                        + wildcardProxy(85, OfficeNetwork.FAR.both(), FULL_NAT_LOCAL),
                ""));
        for (DualStack address : List.of(LOOPBACK, OfficeNetwork.BALANCER)) {
            assertServed(address, 81, "lb");
            assertServed(address, 82, "lb");
            assertServed(address, 84, "lb");
            assertServed(address, 85, "far");
        }
    }

    @Test
    @Order(7)
    void local_targets_serve_both_ipv4_and_ipv6_clients() throws IOException {
        office.weir.reload(office.configuration(crossFamilyLocalProxies(), ""));
        assertLocalTargetsServeTheOtherFamily();
    }

    private static String crossFamilyLocalProxies() {
        String options = FULL_NAT_LOCAL + " :cross-family true";
        return wildcardProxy(91, List.of(LOOPBACK.v4()), options)
                + wildcardProxy(92, List.of(LOOPBACK.v6()), options)
                + wildcardProxy(93, List.of(OfficeNetwork.BALANCER.v4()), options)
                + wildcardProxy(94, List.of(OfficeNetwork.BALANCER.v6()), options);
    }

    private static void assertLocalTargetsServeTheOtherFamily() throws IOException {
        for (int port = 91; port <= 94; port++) {
            assertServed(OfficeNetwork.BALANCER, port, "lb");
            String otherFamily = port % 2 == 1 ? OfficeNetwork.BALANCER.v6() : OfficeNetwork.BALANCER.v4();
            try (EchoClient tcp = EchoClient.tcp(office.client, otherFamily, port);
                    EchoClient udp = EchoClient.udp(office.client, otherFamily, port)) {
                assertThat(List.of(
                                tcp.requestDetails().server(),
                                udp.requestDetails().server()))
                        .as("a remote client at port %d", port)
                        .containsOnly("lb");
            }
        }
    }

    @Test
    @Order(8)
    void local_clients_reach_remote_targets_of_the_other_address_family() throws Exception {
        String options = FULL_NAT_LOCAL + " :cross-family true";
        NamedEchoServer.start(office.far, "far", SniSite.EXACT_PORT);
        office.weir.reconfigure(office.configuration(
                wildcardProxy(91, List.of(OfficeNetwork.FAR.v4()), options)
                        + wildcardProxy(92, List.of(OfficeNetwork.FAR.v6()), options)
                        + OfficeNetwork.proxies(95, OfficeNetwork.FAR.swapped(), SniSite.EXACT_PORT, FULL_NAT_LOCAL),
                ""));
        for (DualStack address : List.of(LOOPBACK, OfficeNetwork.BALANCER)) {
            assertServed(address, 91, "far");
            assertServed(address, 92, "far");
        }
        for (String vip : OfficeNetwork.VIP.both()) {
            try (EchoConnection connection = EchoConnection.open(office.balancer, vip, 95)) {
                connection.sendAndReadName(new byte[0]);
                connection.exchange(1);
            }
        }
    }

    /**
     * The clients start connecting while the daemon is down. Their first SYNs therefore arrive before Weir has added
     * the new host addresses to its BPF maps.
     */
    @Test
    @Order(9)
    void local_clients_can_connect_to_a_host_address_that_was_added_while_weir_was_down() throws IOException {
        String proxies = wildcardProxy(80, OfficeNetwork.FAR.both(), FULL_NAT_LOCAL) + crossFamilyLocalProxies();
        office.weir.reconfigure(office.configuration(proxies, ""));
        node.kill();
        office.balancer.run(
                "ip address add 10.77.0.1 dev eth0; ip address add fd00:77::1 dev eth0 nodad preferred_lft 0");
        try (SocketChannel ipv4 = office.balancer.in(SocketChannel::open);
                SocketChannel ipv6 = office.balancer.in(SocketChannel::open)) {
            ipv4.configureBlocking(false);
            ipv6.configureBlocking(false);
            ipv4.connect(new InetSocketAddress("10.77.0.1", 80));
            ipv6.connect(new InetSocketAddress("fd00:77::1", 80));
            node = office.startNode(proxies, API_SETTINGS);
            for (SocketChannel client : List.of(ipv4, ipv6)) {
                client.configureBlocking(true);
                assertThat(client.finishConnect()).isTrue();
            }
        }
    }

    /** Depends on the previous test, which restarts Weir. */
    @Test
    @Order(10)
    void ipv4_ipv6_translation_to_a_target_on_this_host_still_works_after_a_restart() throws IOException {
        assertLocalTargetsServeTheOtherFamily();
    }

    @Test
    @Order(11)
    void the_explain_command_warns_that_outgoing_connections_of_this_host_bypass_weir() {
        Function<String, String> steps = destination -> office.apiGet(
                        "'explain?client=%s&vip=%s:80'".formatted(OfficeNetwork.BALANCER.v4(), destination))
                .path("steps")
                .toString();
        String warning = "only if this host has the destination address";
        assertThat(steps.apply(OfficeNetwork.FAR.v4())).contains(warning);
        assertThat(steps.apply(OfficeNetwork.BALANCER.v4())).contains("by lo").doesNotContain(warning);
    }

    /**
     * On lo, Linux treats an address's whole subnet as local: assigning 10.78.0.1/24 also makes 10.78.0.2 reachable.
     * Weir must leave connections to 10.78.0.2 alone.
     */
    @Test
    @Order(12)
    void a_wildcard_listener_on_loopback_serves_only_assigned_addresses() throws IOException {
        office.balancer.run("ip address add 10.78.0.1/24 dev lo");
        Backend.start(office.balancer, "lb", new InetSocketAddress("10.78.0.2", 80));
        String proxy =
                wildcardProxy(80, OfficeNetwork.FAR.both(), ":mode :full-nat").replace("\"eth0\"", "\"eth0\" \"lo\"");
        // The proxy on port 81 is only there to make Weir attach to lo.
        office.weir.reconfigure(office.configuration(
                proxy + wildcardProxy(81, OfficeNetwork.FAR.both(), FULL_NAT_LOCAL), API_SETTINGS));
        assertServed(OfficeNetwork.BALANCER, 80, "far");
        try (EchoClient tcp = EchoClient.tcp(office.balancer, "10.78.0.2", 80)) {
            assertThat(tcp.requestDetails().server()).isEqualTo("lb");
        }
    }

    /** No interface has the target's address, so Weir cannot tell that the target is on this host. */
    @Test
    @Order(12)
    void in_nat_mode_a_local_client_reaches_a_target_behind_a_local_route() throws IOException {
        office.balancer.run("ip route add local 10.79.0.0/24 dev lo");
        Backend.start(office.balancer, "lb", new InetSocketAddress("10.79.0.2", TARGET_PORT));
        office.weir.reconfigure(
                office.configuration(wildcardProxy(96, List.of("10.79.0.2"), ":local-clients true"), API_SETTINGS));
        try (EchoClient tcp = EchoClient.tcp(office.balancer, OfficeNetwork.BALANCER.v4(), 96)) {
            assertThat(tcp.requestDetails().server()).isEqualTo("lb");
        }
    }

    @Test
    @Order(13)
    void in_native_xdp_mode_the_detach_command_cleans_up_after_a_killed_node() throws IOException {
        Backend.start(office.container, "container", TARGET_PORT);
        office.weir.reconfigure(office.configuration(
                OfficeNetwork.proxies(Site.PORT, OfficeNetwork.CONTAINER, TARGET_PORT, "")
                        + detachCheck.loopbackProxy(),
                API_SETTINGS));

        detachCheck.kill(node, office.client, "native");
        detachCheck.assertDetachLeavesNothing();
    }

    @Test
    @Order(2)
    void clients_on_the_balancer_itself_can_use_a_vip_in_both_nat_modes() throws IOException {
        assertServed(OfficeNetwork.VIP, 87, "far");
        assertServed(OfficeNetwork.VIP, 88, "far");
    }

    /** The client sends on lo, which has a very large MTU. Its datagrams are too large for the link to the server. */
    @Test
    @Order(2)
    void large_datagrams_of_a_local_client_reach_the_server_in_fragments() throws IOException {
        // With IPv4, Weir does the fragmenting. With IPv6, the client does it after receiving an ICMP error.
        for (DualStack address : List.of(LOOPBACK, OfficeNetwork.BALANCER)) {
            try (StrictUdpClient ipv4 = StrictUdpClient.open(office.balancer, address.v4(), 80);
                    StrictUdpClient ipv6 = StrictUdpClient.open(office.balancer, address.v6(), 80)) {
                assertThat(ipv4.exchange(3000)).isEqualTo("far");
                assertThatThrownBy(() -> ipv6.exchange(3000), "the ICMP error that reports the path MTU")
                        .isExactlyInstanceOf(SocketException.class);
                assertThat(ipv6.exchange(3000)).isEqualTo("far");
            }
        }
    }

    @Test
    @Order(2)
    void large_datagrams_of_a_local_client_also_reach_the_server_in_nat_mode() throws IOException {
        try (StrictUdpClient ipv4 = StrictUdpClient.open(office.balancer, OfficeNetwork.VIP.v4(), 88);
                StrictUdpClient ipv6 = StrictUdpClient.open(office.balancer, OfficeNetwork.VIP.v6(), 88)) {
            assertThat(ipv4.exchange(3000)).isEqualTo("far");
            assertThatThrownBy(() -> ipv6.exchange(3000), "the ICMP error that reports the path MTU")
                    .isExactlyInstanceOf(SocketException.class);
            assertThat(ipv6.exchange(3000)).isEqualTo("far");
        }
    }

    @Test
    @Order(3)
    void a_nat_proxy_without_the_hairpin_option_refuses_loopback_clients() throws IOException {
        // As a control, check that a local client is served on the host's eth0 address.
        assertServed(OfficeNetwork.BALANCER, 90, "far");
        for (String ip : LOOPBACK.both()) {
            assertThatThrownBy(() -> EchoClient.tcp(office.balancer, ip, 90)).isInstanceOf(ConnectException.class);
        }
    }

    @Test
    @Order(1)
    void a_connection_to_localhost_is_refused_by_default() {
        // Both ports must refuse the client. Port 85 lacks :local-clients, and port 87 listens only on a VIP.
        for (int port : List.of(85, 87)) {
            assertThatThrownBy(() -> EchoClient.tcp(office.balancer, LOOPBACK.v4(), port))
                    .isInstanceOf(ConnectException.class);
        }
    }

    /**
     * An immediate refusal matters for clients of "localhost". They try ::1 first, and fall back to 127.0.0.1 when that
     * fails.
     */
    @Test
    @Order(4)
    void a_loopback_client_that_cannot_be_served_is_refused_at_once() {
        // Both ports must refuse a client on ::1. Port 86 has no IPv6 target, and port 89 allows only 127.0.0.1.
        for (int port : List.of(86, 89)) {
            assertThatThrownBy(() -> EchoClient.tcp(office.balancer, LOOPBACK.v6(), port))
                    .isInstanceOf(ConnectException.class);
        }
    }
}
