// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.lab.Office.At;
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

    private static final At ONE = new At("192.0.2.31", "2001:db8::31");
    private static final At TWO = new At("192.0.2.32", "2001:db8::32");
    private static final int SERVED = 8053;
    private static final int CLOSED = 8054;
    private static final int SCATTERED = 5310;
    private static final int TO_CLOSED = 5311;
    private static final int BY_FLOW = 5312;

    /** How datagrams reach the servers. */
    enum Way {
        NAT(":mode :nat"),
        FULL_NAT(":mode :full-nat"),
        CROSS_FAMILY(":mode :full-nat"),
        DIRECT_RETURN(":mode :dsr");

        private final String keys;

        Way(String keys) {
            this.keys = keys;
        }

        int port() {
            return 5300 + ordinal();
        }

        /**
         * Returns the VIP for this forwarding mode. Direct server return and full NAT cannot share a VIP. For direct
         * server return, every server has the VIP as a local address. In full NAT, a server addresses its replies to
         * the VIP, so it would deliver them to itself.
         */
        At vip() {
            return this == DIRECT_RETURN ? Office.SPARE : Office.VIP;
        }

        String proxies(int port, int targetPort, String more) {
            return Office.proxies(
                    vip(),
                    port,
                    vip -> Stream.of(ONE, TWO)
                            .map(at -> Endpoint.of((this == CROSS_FAMILY ? at.swapped() : at).like(vip), targetPort))
                            .toList(),
                    keys + " " + more);
        }
    }

    private final Office office;

    PerDatagramCases(Office office) {
        this.office = office;
    }

    @BeforeAll
    void build() {
        office.balancer.forward();
        server("one", ONE);
        server("two", TWO);
        StringBuilder proxies = new StringBuilder()
                .append(Way.FULL_NAT.proxies(SCATTERED, SERVED, ":per-datagram true"))
                .append(Way.FULL_NAT.proxies(TO_CLOSED, CLOSED, ":per-datagram true"))
                .append(Way.FULL_NAT.proxies(BY_FLOW, SERVED, ":algorithm :round-robin"));
        for (Way way : Way.values()) {
            int targetPort = way == Way.DIRECT_RETURN ? way.port() : SERVED;
            proxies.append(way.proxies(way.port(), targetPort, ":per-datagram true :algorithm :round-robin"));
        }
        office.weir.runOrReconfigure(office.configuration(proxies.toString(), FullNatCases.API_AND_METRICS));
    }

    private void server(String name, At at) {
        Host host = office.lab.host(name);
        office.plug(host, at);
        host.defaultRoute(Office.BALANCER.v4(), Office.BALANCER.v6());
        host.sysctl("net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2");
        host.address("lo", Office.SPARE.v4() + "/32", Office.SPARE.v6() + "/128");
        Backend.start(host, name, SERVED);
        for (String vip : Office.SPARE.both()) {
            Backend.start(host, name, new InetSocketAddress(vip, Way.DIRECT_RETURN.port()));
        }
    }

    /** Sends datagrams from one socket, and returns the names of the servers that answered them. */
    private List<String> servers(Host client, String vip, int port, int datagrams, int bytes) throws IOException {
        List<String> servers = new ArrayList<>();
        try (Datagrams udp = Datagrams.open(client, vip, port)) {
            while (servers.size() < datagrams) {
                servers.add(udp.exchange(bytes));
            }
        }
        return servers;
    }

    @ParameterizedTest
    @EnumSource
    void round_robin_spreads_the_datagrams_of_one_socket_over_the_servers(Way way) throws IOException {
        // For direct server return, use a client on the servers' subnet. Replies to a remote client would pass through
        // the load balancer, which is the servers' default gateway.
        Host client = way == Way.DIRECT_RETURN ? office.neighbour : office.client;
        for (String vip : way.vip().both()) {
            assertThat(servers(client, vip, way.port(), 40, 20))
                    .filteredOn("one"::equals)
                    .hasSize(20);
            // Datagrams of 4000 bytes are fragmented, so do not expect an exact split. Weir balances fragments by a
            // hash of the IP ID instead of round robin, so that all fragments of a datagram reach the same server.
            assertThat(servers(client, vip, way.port(), 40, 4000)).containsOnly("one", "two");
        }
    }

    @Test
    void per_datagram_balancing_uses_all_servers_with_the_default_algorithm() throws IOException {
        for (String vip : Office.VIP.both()) {
            assertThat(servers(office.client, vip, SCATTERED, 60, 20)).containsOnly("one", "two");
        }
    }

    @Test
    void the_explain_command_predicts_the_target_of_each_datagram() throws IOException {
        Console console = new Console(office.balancer);
        try (Datagrams udp = Datagrams.open(office.client, Site.VIP_V4, SCATTERED)) {
            String question = "explain?udp=true&client=%s:%d&vip=%s:%d"
                    .formatted(Office.CLIENT.v4(), udp.socket().getLocalPort(), Site.VIP_V4, SCATTERED);
            for (int i = 0; i < 20; i++) {
                JsonNode answer = console.get(question);
                assertThat(answer.path("steps").toString()).contains("which gets the next datagram");
                assertThat(answer.path("target").asText()).isEqualTo(target(udp.exchange(20)));
            }
        }
    }

    private static String target(String server) {
        return (server.equals("one") ? ONE : TWO).v4() + ":" + SERVED;
    }

    /** Runs last, because tracing switches all packets to a slow path, and the other tests must cover the fast path. */
    @Test
    @Order(Integer.MAX_VALUE)
    void the_trace_command_shows_the_target_and_the_reply_of_each_datagram() throws IOException {
        int datagrams = 32; // enough to reach both targets, whatever the hash
        String listener = Site.VIP_V4 + ":" + SCATTERED;
        try (Datagrams udp = Datagrams.open(office.client, Site.VIP_V4, SCATTERED)) {
            String client = Office.CLIENT.v4() + ":" + udp.socket().getLocalPort();
            // Open the flow before the trace starts. The trace must also show flows that already use the XDP fast path.
            udp.exchange(20);
            Program trace = office.weir.trace("--client", Office.CLIENT.v4(), "-n", String.valueOf(2 * datagrams));
            List<String> targets = new ArrayList<>();
            while (targets.size() < datagrams) {
                targets.add(target(udp.exchange(20)));
            }
            List<String> lines = trace.finish();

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
        List<String> servers = servers(office.client, Site.VIP_V4, BY_FLOW, 20, 20);
        assertThat(servers).containsOnly(servers.getFirst());
    }

    @Test
    void a_tcp_connection_keeps_its_target_despite_the_per_datagram_option() throws IOException {
        try (Conversation tcp = Conversation.tcp(office.client, Site.VIP_V4, Way.NAT.port())) {
            String server = tcp.ask();
            assertThat(List.of(tcp.ask(), tcp.ask(), tcp.ask())).containsOnly(server);
        }
    }

    @Test
    void an_icmp_port_unreachable_error_reaches_the_client() {
        for (String vip : Office.VIP.both()) {
            try (Datagrams udp = Datagrams.open(office.client, vip, TO_CLOSED)) {
                assertThatThrownBy(() -> udp.exchange(20)).isInstanceOf(PortUnreachableException.class);
            }
        }
    }
}
