// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.lab.OfficeNetwork.DualStack;
import io.weir.model.Endpoint;
import java.io.IOException;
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
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests the option {@code :per-datagram}, which picks a target for each UDP datagram instead of each flow. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class PerDatagramCases {

    private static final DualStack SERVER_ONE = new DualStack("192.0.2.31", "2001:db8::31");
    private static final DualStack SERVER_TWO = new DualStack("192.0.2.32", "2001:db8::32");
    private static final int SERVER_PORT = 8053;
    private static final int CLOSED_SERVER_PORT = 8054;
    private static final int PER_DATAGRAM_PORT = 5310;
    private static final int CLOSED_TARGET_LISTEN_PORT = 5311;
    private static final int PER_FLOW_PORT = 5312;

    /** How datagrams reach the servers. */
    enum ForwardingMode {
        NAT(":mode :nat"),
        FULL_NAT(":mode :full-nat"),
        CROSS_FAMILY(":mode :full-nat"),
        DIRECT_RETURN(":mode :dsr");

        private final String modeEdn;

        ForwardingMode(String modeEdn) {
            this.modeEdn = modeEdn;
        }

        int port() {
            return 5300 + ordinal();
        }

        /** Returns the VIP for this forwarding mode. Direct server return cannot share a VIP with full NAT. */
        DualStack vip() {
            // With DSR, each server has the VIP as a local address. That would break full NAT on the same VIP, because
            // the servers would send their replies to themselves.
            return this == DIRECT_RETURN ? OfficeNetwork.SPARE : OfficeNetwork.VIP;
        }

        String proxies(int port, int targetPort, String extraEdn) {
            return OfficeNetwork.proxies(
                    vip(),
                    port,
                    vip -> Stream.of(SERVER_ONE, SERVER_TWO)
                            .map(addresses -> Endpoint.of(
                                    (this == CROSS_FAMILY ? addresses.swapped() : addresses).sameFamilyAs(vip),
                                    targetPort))
                            .toList(),
                    modeEdn + " " + extraEdn);
        }
    }

    private final OfficeNetwork office;

    PerDatagramCases(OfficeNetwork office) {
        this.office = office;
    }

    @BeforeAll
    void build() {
        office.balancer.enableForwarding();
        startServer("one", SERVER_ONE);
        startServer("two", SERVER_TWO);
        StringBuilder proxies = new StringBuilder()
                .append(ForwardingMode.FULL_NAT.proxies(PER_DATAGRAM_PORT, SERVER_PORT, ":per-datagram true"))
                .append(ForwardingMode.FULL_NAT.proxies(
                        CLOSED_TARGET_LISTEN_PORT, CLOSED_SERVER_PORT, ":per-datagram true"))
                .append(ForwardingMode.FULL_NAT.proxies(PER_FLOW_PORT, SERVER_PORT, ":algorithm :round-robin"));
        for (ForwardingMode mode : ForwardingMode.values()) {
            int targetPort = mode == ForwardingMode.DIRECT_RETURN ? mode.port() : SERVER_PORT;
            proxies.append(mode.proxies(mode.port(), targetPort, ":per-datagram true :algorithm :round-robin"));
        }
        office.weir.runOrReconfigure(office.configuration(proxies.toString(), FullNatCases.API_AND_METRICS));
    }

    private void startServer(String name, DualStack addresses) {
        Host host = office.lab.host(name);
        office.connectToSwitch(host, addresses);
        host.defaultRoute(OfficeNetwork.BALANCER.v4(), OfficeNetwork.BALANCER.v6());
        host.sysctl("net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2");
        host.address("lo", OfficeNetwork.SPARE.v4() + "/32", OfficeNetwork.SPARE.v6() + "/128");
        Backend.start(host, name, SERVER_PORT);
        for (String vip : OfficeNetwork.SPARE.both()) {
            Backend.start(host, name, new InetSocketAddress(vip, ForwardingMode.DIRECT_RETURN.port()));
        }
    }

    /** Sends datagrams from one socket, and returns the names of the servers that answered them. */
    private List<String> respondingServers(Host client, String vip, int port, int datagrams, int bytes)
            throws IOException {
        List<String> servers = new ArrayList<>();
        try (StrictUdpClient udp = StrictUdpClient.open(client, vip, port)) {
            while (servers.size() < datagrams) {
                servers.add(udp.exchange(bytes));
            }
        }
        return servers;
    }

    @ParameterizedTest
    @EnumSource
    void round_robin_spreads_the_datagrams_of_one_socket_over_the_servers(ForwardingMode mode) throws IOException {
        // Direct server return needs a client on the servers' subnet, so that replies bypass the load balancer.
        Host client = mode == ForwardingMode.DIRECT_RETURN ? office.neighbour : office.client;
        for (String vip : mode.vip().both()) {
            assertThat(respondingServers(client, vip, mode.port(), 40, 20))
                    .filteredOn("one"::equals)
                    .hasSize(20);
            // These datagrams get fragmented, and round robin does not apply to fragments. Only check that both servers
            // answer.
            assertThat(respondingServers(client, vip, mode.port(), 40, 4000)).containsOnly("one", "two");
        }
    }

    @Test
    void the_default_algorithm_spreads_datagrams_over_all_servers() throws IOException {
        for (String vip : OfficeNetwork.VIP.both()) {
            assertThat(respondingServers(office.client, vip, PER_DATAGRAM_PORT, 60, 20))
                    .containsOnly("one", "two");
        }
    }

    @Test
    void the_explain_command_predicts_the_target_of_each_datagram() throws IOException {
        LabAdminClient console = new LabAdminClient(office.balancer);
        try (StrictUdpClient udp = StrictUdpClient.open(office.client, Site.VIP_V4, PER_DATAGRAM_PORT)) {
            String explainPath = "explain?udp=true&client=%s:%d&vip=%s:%d"
                    .formatted(OfficeNetwork.CLIENT.v4(), udp.socket().getLocalPort(), Site.VIP_V4, PER_DATAGRAM_PORT);
            for (int i = 0; i < 20; i++) {
                JsonNode explanation = console.get(explainPath);
                assertThat(explanation.path("steps").toString()).contains("which gets the next datagram");
                assertThat(explanation.path("target").asText()).isEqualTo(target(udp.exchange(20)));
            }
        }
    }

    private static String target(String server) {
        return (server.equals("one") ? SERVER_ONE : SERVER_TWO).v4() + ":" + SERVER_PORT;
    }

    /** Runs last, because tracing switches all packets to a slow path, and the other tests must cover the fast path. */
    @Test
    @Order(Integer.MAX_VALUE)
    void the_trace_command_shows_the_target_and_the_reply_of_each_datagram() throws IOException {
        int datagrams = 32; // enough for both targets to get some
        String listener = Site.VIP_V4 + ":" + PER_DATAGRAM_PORT;
        try (StrictUdpClient udp = StrictUdpClient.open(office.client, Site.VIP_V4, PER_DATAGRAM_PORT)) {
            String client = OfficeNetwork.CLIENT.v4() + ":" + udp.socket().getLocalPort();
            // Open the flow before the trace starts. The trace must also show flows that already use the XDP fast path.
            udp.exchange(20);
            Program trace =
                    office.weir.trace("--client", OfficeNetwork.CLIENT.v4(), "-n", String.valueOf(2 * datagrams));
            List<String> targets = new ArrayList<>();
            while (targets.size() < datagrams) {
                targets.add(target(udp.exchange(20)));
            }
            List<String> lines = trace.awaitSuccess();

            assertThat(targets).containsOnly(target("one"), target("two"));
            assertThat(lines)
                    .filteredOn(line -> line.contains(client + " > " + listener))
                    .zipSatisfy(
                            targets,
                            (line, target) ->
                                    assertThat(line).containsSubsequence(listener, "=>", "> " + target, "forwarded"));
            assertThat(lines)
                    .filteredOn(line -> line.contains(listener + " > " + client))
                    .zipSatisfy(
                            targets,
                            (line, target) ->
                                    assertThat(line).containsSubsequence(target + " >", "=>", client, "forwarded"));
        }
    }

    @Test
    void without_the_per_datagram_option_one_server_gets_all_datagrams_of_a_socket() throws IOException {
        List<String> servers = respondingServers(office.client, Site.VIP_V4, PER_FLOW_PORT, 20, 20);
        assertThat(servers).containsOnly(servers.getFirst());
    }

    @Test
    void a_tcp_connection_keeps_its_target_despite_the_per_datagram_option() throws IOException {
        try (EchoClient tcp = EchoClient.tcp(office.client, Site.VIP_V4, ForwardingMode.NAT.port())) {
            String server = tcp.request();
            assertThat(List.of(tcp.request(), tcp.request(), tcp.request())).containsOnly(server);
        }
    }

    @Test
    void an_icmp_port_unreachable_error_reaches_the_client() {
        for (String vip : OfficeNetwork.VIP.both()) {
            try (StrictUdpClient udp = StrictUdpClient.open(office.client, vip, CLOSED_TARGET_LISTEN_PORT)) {
                assertThatThrownBy(() -> udp.exchange(20)).isInstanceOf(PortUnreachableException.class);
            }
        }
    }
}
