// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.weir.cli.PinnedNode;
import io.weir.lab.EchoClient.EchoReply;
import io.weir.lab.OfficeNetwork.DualStack;
import io.weir.model.Endpoint;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests connections from IPv6 clients to IPv4 targets, and from IPv4 clients to IPv6 targets. The test topology is
 * {@link OfficeNetwork}.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class CrossFamilyCases {

    private static final String FULL_NAT = ":mode :full-nat ";
    private static final DualStack FAR = OfficeNetwork.FAR.swapped();
    private static final int TARGET_PORT = 8086;
    private static final int BULK_TARGET_PORT = 7086;
    private static final int SNI_TARGET_PORT = 7087;
    private static final int CLOSED_PORT = 7088;

    private static final int TO_FAR = 60;
    private static final int TO_NEAR = 61;
    private static final int TO_THIS_HOST = 62;
    private static final int TO_LOOPBACK = 63;
    private static final int TO_CLOSED = 64;
    private static final int BULK = 65;
    private static final int BULK_TO_LOOPBACK = 66;
    private static final int RETRYING = 67;
    private static final int PERSISTENT = 68;
    private static final int CROSS_FAMILY_ON = 69;
    private static final int CROSS_FAMILY_OFF = 70;

    private final OfficeNetwork office;
    private final int megabytes;

    /** @param megabytes the number of megabytes that the path MTU test sends in each direction */
    CrossFamilyCases(OfficeNetwork office, int megabytes) {
        this.office = office;
        this.megabytes = megabytes;
    }

    @BeforeAll
    void build() {
        office.far.withoutDontFragment(() -> Backend.start(office.far, "far", TARGET_PORT));
        Backend.start(office.near, "near", TARGET_PORT);
        // Bind each address separately, because a wildcard UDP socket might reply from a different address.
        Stream.of(OfficeNetwork.BALANCER, OfficeNetwork.LOOPBACK)
                .flatMap(addresses -> addresses.both().stream())
                .forEach(ip -> Backend.start(office.balancer, "lb", new InetSocketAddress(ip, TARGET_PORT)));
        NamedEchoServer.start(office.far, "far", BULK_TARGET_PORT);
        NamedEchoServer.start(office.far, "named", SNI_TARGET_PORT);
        NamedEchoServer.start(office.balancer, "lb", BULK_TARGET_PORT);
        String route = ":sni-routes [{:sni-hostname \"a.test\" :target {:ip \"TARGET\" :port %d}}]";
        office.weir.runOrReconfigure(office.configuration(
                OfficeNetwork.proxies(TO_FAR, FAR, TARGET_PORT, FULL_NAT)
                        + OfficeNetwork.proxies(TO_THIS_HOST, OfficeNetwork.BALANCER.swapped(), TARGET_PORT, FULL_NAT)
                        + OfficeNetwork.proxies(TO_LOOPBACK, OfficeNetwork.LOOPBACK.swapped(), TARGET_PORT, FULL_NAT)
                        + OfficeNetwork.proxies(TO_CLOSED, FAR, CLOSED_PORT, FULL_NAT)
                        + OfficeNetwork.proxies(BULK, FAR, BULK_TARGET_PORT, FULL_NAT)
                        + OfficeNetwork.proxies(
                                BULK_TO_LOOPBACK, OfficeNetwork.LOOPBACK.swapped(), BULK_TARGET_PORT, FULL_NAT)
                        + OfficeNetwork.proxies(
                                SniSite.PORT, FAR, BULK_TARGET_PORT, FULL_NAT + route.formatted(SNI_TARGET_PORT))
                        + twoTargets(RETRYING, CLOSED_PORT, ":retries 1")
                        + twoTargets(PERSISTENT, TARGET_PORT, ":session-persistence {:timeout-sec 600}")
                        + toIpv4Target(TO_NEAR, ":addresses [\"192.0.2.80\" \"2001:db8::80\"]", "")
                        + toIpv4Target(CROSS_FAMILY_ON, ":address :local", ":cross-family true")
                        + toIpv4Target(CROSS_FAMILY_OFF, ":address :local", ":when-no-target :reject"),
                FullNatCases.API_AND_METRICS));
    }

    /**
     * Returns the configuration of round robin proxies with two targets: {@code FAR} on its usual port, and {@code
     * NEAR} on {@code nearPort}.
     */
    private static String twoTargets(int port, int nearPort, String options) {
        return OfficeNetwork.proxies(
                OfficeNetwork.VIP,
                port,
                vip -> List.of(
                        Endpoint.of(FAR.sameFamilyAs(vip), TARGET_PORT),
                        Endpoint.of(OfficeNetwork.NEAR.swapped().sameFamilyAs(vip), nearPort)),
                FULL_NAT + ":algorithm :round-robin " + options);
    }

    private static String toIpv4Target(int port, String addresses, String options) {
        return """
                {:name "p%d" :listen {:interfaces ["eth0"] :port %<d %s} :default-target "%s:%d" :mode :full-nat %s}
                """.formatted(port, addresses, OfficeNetwork.NEAR.v4(), TARGET_PORT, options);
    }

    /**
     * Opens a TCP connection and a UDP flow, and returns one result for each. A result holds the name of the server
     * that answered, and the source address that this server saw.
     */
    private List<EchoReply> requestTcpAndUdp(String vip, int port) throws IOException {
        try (EchoClient tcp = EchoClient.tcp(office.client, vip, port);
                EchoClient udp = EchoClient.udp(office.client, vip, port)) {
            return List.of(tcp.requestDetails(), udp.requestDetails());
        }
    }

    @Test
    void the_nat_source_is_the_host_address_if_the_target_is_behind_a_router() throws IOException {
        for (String vip : OfficeNetwork.VIP.both()) {
            assertThat(requestTcpAndUdp(vip, TO_FAR))
                    .extracting(EchoReply::address)
                    .containsOnly(OfficeNetwork.BALANCER.swapped().sameFamilyAs(vip));
        }
    }

    @Test
    void a_target_in_the_subnet_of_the_vip_sees_the_vip_as_the_source_address() throws IOException {
        for (String vip : OfficeNetwork.VIP.both()) {
            assertThat(requestTcpAndUdp(vip, TO_NEAR))
                    .extracting(EchoReply::address)
                    .containsOnly(OfficeNetwork.VIP.v4());
        }
    }

    @Test
    void ipv6_to_ipv4_translation_is_optional_for_wildcard_listeners() throws IOException {
        assertThat(requestTcpAndUdp(OfficeNetwork.BALANCER.v6(), CROSS_FAMILY_ON))
                .extracting(EchoReply::server)
                .containsOnly("near");
        assertThat(requestTcpAndUdp(OfficeNetwork.BALANCER.v4(), CROSS_FAMILY_OFF))
                .extracting(EchoReply::server)
                .containsOnly("near");
        assertThatThrownBy(() -> EchoClient.tcp(office.client, OfficeNetwork.BALANCER.v6(), CROSS_FAMILY_OFF))
                .isInstanceOf(ConnectException.class);
    }

    /** Path MTU discovery works only if Weir translates ICMP errors between IPv4 and IPv6. */
    @Test
    void both_ends_discover_a_path_mtu_of_1400_and_every_byte_arrives() throws Exception {
        limitRouterTo1400("add");
        try {
            for (String vip : OfficeNetwork.VIP.both()) {
                exchange(vip, BULK, megabytes);
                int clientMtu = office.client.pathMtu(vip);
                int serverMtu =
                        office.far.pathMtu(OfficeNetwork.BALANCER.swapped().sameFamilyAs(vip));
                // A packet must still fit the router's MTU of 1400 after Weir has translated it:
                // - An IPv6 packet shrinks by 20 bytes, so the IPv6 end learns a path MTU of 1420.
                // - An IPv4 packet grows by 20 bytes, so the IPv4 end learns 1380.
                assertThat(List.of(clientMtu, serverMtu))
                        .isEqualTo(vip.contains(":") ? List.of(1420, 1380) : List.of(1380, 1420));
                Measurements.report(
                        "%s: %d MB each way between %s and %s, every byte compared; path MTU %d at the client, %d at the server",
                        office.weir.attachMode("eth0"), megabytes, vip, FAR.sameFamilyAs(vip), clientMtu, serverMtu);
            }
        } finally {
            limitRouterTo1400("del");
            List.of(office.client, office.far).forEach(Host::flushPathMtus);
        }
    }

    private void limitRouterTo1400(String addOrDel) {
        for (int family : List.of(4, 6)) {
            office.router.ip(
                    "route %s %s dev client mtu lock 1400".formatted(addOrDel, OfficeNetwork.CLIENT.forFamily(family)),
                    "route %s %s dev far mtu lock 1400".formatted(addOrDel, OfficeNetwork.FAR.forFamily(family)));
        }
    }

    private void exchange(String vip, int port, int megabytes) throws Exception {
        try (EchoConnection connection = EchoConnection.open(office.client, vip, port)) {
            connection.sendAndReadName(new byte[0]);
            connection.exchange(megabytes);
        }
    }

    /**
     * Tries every datagram size around the MTUs of 1,280 and 1,500 bytes, over IPv4 and IPv6 and in both directions.
     */
    @Test
    void datagrams_survive_fragmentation_by_the_sender_and_by_weir() throws IOException {
        for (String vip : OfficeNetwork.VIP.both()) {
            try (StrictUdpClient udp =
                    office.client.withoutDontFragment(() -> StrictUdpClient.open(office.client, vip, TO_FAR))) {
                udp.exchange(5000); // checks that a flow's first datagram may be fragmented
                for (int bytes = 1190; bytes <= 1490; bytes++) {
                    udp.exchange(bytes);
                }
                udp.exchange(1);
                udp.exchange(60_000);
            }
        }
    }

    @Test
    void tcp_and_udp_clients_get_an_error_if_the_target_port_is_closed() {
        for (String vip : OfficeNetwork.VIP.both()) {
            assertThatThrownBy(() -> EchoClient.tcp(office.client, vip, TO_CLOSED))
                    .isInstanceOf(ConnectException.class);
            for (int bytes : List.of(1, 1000, 3000)) {
                try (StrictUdpClient udp = StrictUdpClient.open(office.client, vip, TO_CLOSED)) {
                    assertThatThrownBy(() -> udp.exchange(bytes)).isInstanceOf(PortUnreachableException.class);
                }
            }
        }
    }

    @Test
    void an_sni_route_can_lead_to_a_target_of_the_other_address_family() throws Exception {
        for (String vip : OfficeNetwork.VIP.both()) {
            assertThat(EchoConnection.respondingServer(
                            office.client, vip, SniSite.PORT, EchoConnection.clientHello("b.test", 0)))
                    .isEqualTo("far");
            try (EchoConnection connection = EchoConnection.open(office.client, vip, SniSite.PORT)) {
                assertThat(connection.sendAndReadName(EchoConnection.clientHello("a.test", 1700)))
                        .isEqualTo("named");
                connection.exchange(1);
            }
        }
        List.of(office.client, office.far).forEach(Host::flushPathMtus);
    }

    @Test
    void a_refused_syn_is_retried_immediately_on_another_target() throws IOException {
        long synRetransmits = office.client.counter("TcpExtTCPSynRetrans");
        for (String vip : OfficeNetwork.VIP.both()) {
            long refusals = office.near.counter("TcpOutRsts");
            assertThat(serversOfSixConnections(vip, RETRYING)).containsOnly("far");
            assertThat(office.near.counter("TcpOutRsts")).isGreaterThan(refusals);
        }
        assertThat(office.client.counter("TcpExtTCPSynRetrans")).isEqualTo(synRetransmits);
    }

    @Test
    void the_session_persistence_table_overrides_round_robin() throws IOException {
        for (String vip : OfficeNetwork.VIP.both()) {
            List<String> servers = serversOfSixConnections(vip, PERSISTENT);
            assertThat(servers).containsOnly(servers.getFirst());
        }
    }

    private List<String> serversOfSixConnections(String vip, int port) throws IOException {
        List<String> servers = new ArrayList<>();
        while (servers.size() < 6) {
            try (EchoClient tcp = EchoClient.tcp(office.client, vip, port)) {
                servers.add(tcp.requestDetails().server());
            }
        }
        return servers;
    }

    @Test
    void a_local_target_can_use_an_interface_address_or_a_loopback_address() throws Exception {
        for (String vip : OfficeNetwork.VIP.both()) {
            for (int port : List.of(TO_THIS_HOST, TO_LOOPBACK)) {
                assertThat(requestTcpAndUdp(vip, port))
                        .extracting(EchoReply::server)
                        .containsOnly("lb");
            }
            exchange(vip, BULK_TO_LOOPBACK, 1);
        }
        List.of(office.client, office.balancer).forEach(Host::flushPathMtus);
    }

    /** The four address:port pairs of an open connection, formatted as Weir's commands print them. */
    private record FlowAddresses(String client, String listener, String source, String target) {}

    private FlowAddresses open(String vip) throws IOException {
        EchoClient connection = office.lab.autoClose(EchoClient.tcp(office.client, vip, TO_FAR));
        return new FlowAddresses(
                endpoint(
                        OfficeNetwork.CLIENT.sameFamilyAs(vip),
                        connection.local().getPort()),
                endpoint(vip, TO_FAR),
                endpoint(
                        OfficeNetwork.BALANCER.swapped().sameFamilyAs(vip),
                        connection.requestDetails().client().getPort()),
                endpoint(FAR.sameFamilyAs(vip), TARGET_PORT));
    }

    /** Runs last, because tracing switches packets to a slower code path, which other tests must not use. */
    @Test
    @Order(Integer.MAX_VALUE)
    void cli_commands_show_both_the_ipv4_and_the_ipv6_addresses_of_a_translated_connection() throws IOException {
        Program trace = office.weir.trace("-n", "1000");
        FlowAddresses ipv4 = open(Site.VIP_V4);
        FlowAddresses ipv6 = open(Site.VIP_V6);
        Program explain = office.weir.startCommand("explain", ipv6.client(), ipv6.listener());
        List<String> connections = office.weir.commandOutput("connections", "--limit", "100000");

        for (FlowAddresses flow : List.of(ipv4, ipv6)) {
            trace.awaitLine(
                    line -> hasInOrder(line, flow.client(), flow.listener(), "=>", flow.source(), flow.target()));
            trace.awaitLine(
                    line -> hasInOrder(line, flow.target(), flow.source(), "=>", flow.listener(), flow.client()));
            assertThat(connections)
                    .anySatisfy(line ->
                            assertThat(line).contains(flow.client(), flow.listener(), flow.source(), flow.target()));
        }
        assertThat(explain.awaitSuccess())
                .anyMatch(line -> hasInOrder(line, "target", ipv6.target()))
                .anyMatch(line -> hasInOrder(line, "the target sees", ipv6.source(), "translated"));
        trace.stop();
        office.weir.awaitNoTrace();
    }

    @Test
    void the_explain_command_predicts_the_target_and_the_source_address_of_a_new_connection() {
        for (String vip : OfficeNetwork.VIP.both()) {
            var explanation = new LabAdminClient(office.balancer)
                    .get("explain?client=%s&vip=%s"
                            .formatted(OfficeNetwork.CLIENT.sameFamilyAs(vip), endpoint(vip, TO_FAR))
                            .replace("[", "%5B")
                            .replace("]", "%5D"));
            assertThat(explanation.path("target").asText()).isEqualTo(endpoint(FAR.sameFamilyAs(vip), TARGET_PORT));
            assertThat(explanation.path("source").asText())
                    .isEqualTo(OfficeNetwork.BALANCER.swapped().sameFamilyAs(vip));
            assertThat(explanation.path("next-hop").asText())
                    .isEqualTo(OfficeNetwork.ROUTER.swapped().sameFamilyAs(vip));
        }
    }

    @Test
    void status_shows_a_100_percent_share_for_a_single_target_that_serves_ipv4_and_ipv6() {
        assertThat(office.weir.runInProcess(PinnedNode::status).listeners())
                .filteredOn(listener -> listener.address().endsWith(":" + TO_FAR))
                .hasSize(4)
                .allSatisfy(listener -> assertThat(listener.targets().values())
                        .singleElement()
                        .satisfies(share -> assertThat(share).isCloseTo(100, within(0.1))));
    }

    private static String endpoint(String address, int port) {
        return Endpoint.of(address, port).toString();
    }

    private static boolean hasInOrder(String line, String... parts) {
        int index = 0;
        for (String part : parts) {
            index = line.indexOf(part, index);
            if (index < 0) {
                return false;
            }
        }
        return true;
    }
}
