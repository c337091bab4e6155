// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.weir.cli.PinnedNode;
import io.weir.lab.Conversation.Seen;
import io.weir.lab.Office.At;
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
 * Tests connections from IPv6 clients to IPv4 targets, and from IPv4 clients to IPv6 targets. The tests run in the
 * {@link Office} network.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class CrossFamilyCases {

    private static final String FULL = ":mode :full-nat ";
    private static final At FAR = Office.FAR.swapped();
    private static final int SERVED = 8086;
    private static final int BULK_SERVED = 7086;
    private static final int NAMED_SERVED = 7087;
    private static final int CLOSED = 7088;

    private static final int TO_FAR = 60;
    private static final int TO_NEAR = 61;
    private static final int TO_THIS_HOST = 62;
    private static final int TO_LOOPBACK = 63;
    private static final int TO_CLOSED = 64;
    private static final int BULK = 65;
    private static final int BULK_TO_LOOPBACK = 66;
    private static final int RETRYING = 67;
    private static final int PERSISTENT = 68;
    private static final int CROSSING = 69;
    private static final int NOT_CROSSING = 70;

    private final Office office;
    private final int megabytes;

    /** @param megabytes the number of megabytes that the path MTU test sends in each direction */
    CrossFamilyCases(Office office, int megabytes) {
        this.office = office;
        this.megabytes = megabytes;
    }

    @BeforeAll
    void build() {
        office.far.withoutDontFragment(() -> Backend.start(office.far, "far", SERVED));
        Backend.start(office.near, "near", SERVED);
        // Bind each address separately, because a wildcard UDP socket might reply from a different address.
        Stream.of(Office.BALANCER, Office.LOOPBACK)
                .flatMap(at -> at.both().stream())
                .forEach(ip -> Backend.start(office.balancer, "lb", new InetSocketAddress(ip, SERVED)));
        Tenant.start(office.far, "far", BULK_SERVED);
        Tenant.start(office.far, "named", NAMED_SERVED);
        Tenant.start(office.balancer, "lb", BULK_SERVED);
        String route = ":sni-routes [{:sni-hostname \"a.test\" :target {:ip \"TARGET\" :port %d}}]";
        office.weir.runOrReconfigure(office.configuration(
                Office.proxies(TO_FAR, FAR, SERVED, FULL)
                        + Office.proxies(TO_THIS_HOST, Office.BALANCER.swapped(), SERVED, FULL)
                        + Office.proxies(TO_LOOPBACK, Office.LOOPBACK.swapped(), SERVED, FULL)
                        + Office.proxies(TO_CLOSED, FAR, CLOSED, FULL)
                        + Office.proxies(BULK, FAR, BULK_SERVED, FULL)
                        + Office.proxies(BULK_TO_LOOPBACK, Office.LOOPBACK.swapped(), BULK_SERVED, FULL)
                        + Office.proxies(SniSite.PORT, FAR, BULK_SERVED, FULL + route.formatted(NAMED_SERVED))
                        + twoTargets(RETRYING, CLOSED, ":retries 1")
                        + twoTargets(PERSISTENT, SERVED, ":session-persistence {:timeout-sec 600}")
                        + toIpv4Target(TO_NEAR, ":addresses [\"192.0.2.80\" \"2001:db8::80\"]", "")
                        + toIpv4Target(CROSSING, ":address :local", ":cross-family true")
                        + toIpv4Target(NOT_CROSSING, ":address :local", ":when-no-target :reject"),
                FullNatCases.API_AND_METRICS));
    }

    /**
     * Returns the configuration of round robin proxies with two targets: {@code FAR} on its usual port, and {@code
     * NEAR} on {@code nearPort}.
     */
    private static String twoTargets(int port, int nearPort, String keys) {
        return Office.proxies(
                Office.VIP,
                port,
                vip -> List.of(
                        Endpoint.of(FAR.like(vip), SERVED),
                        Endpoint.of(Office.NEAR.swapped().like(vip), nearPort)),
                FULL + ":algorithm :round-robin " + keys);
    }

    private static String toIpv4Target(int port, String addresses, String keys) {
        return """
                {:name "p%d" :listen {:interfaces ["eth0"] :port %<d %s} :default-target "%s:%d" :mode :full-nat %s}
                """.formatted(port, addresses, Office.NEAR.v4(), SERVED, keys);
    }

    /**
     * Opens a TCP connection and a UDP flow, and returns one result for each. A result holds the name of the server
     * that answered, and the source address that this server saw.
     */
    private List<Seen> seen(String vip, int port) throws IOException {
        try (Conversation tcp = Conversation.tcp(office.client, vip, port);
                Conversation udp = Conversation.udp(office.client, vip, port)) {
            return List.of(tcp.seen(), udp.seen());
        }
    }

    @Test
    void the_nat_source_is_the_host_address_if_the_target_is_behind_a_router() throws IOException {
        for (String vip : Office.VIP.both()) {
            assertThat(seen(vip, TO_FAR))
                    .extracting(Seen::address)
                    .containsOnly(Office.BALANCER.swapped().like(vip));
        }
    }

    @Test
    void an_ipv4_target_on_the_vip_subnet_sees_the_vip_as_the_source_address() throws IOException {
        for (String vip : Office.VIP.both()) {
            assertThat(seen(vip, TO_NEAR)).extracting(Seen::address).containsOnly(Office.VIP.v4());
        }
    }

    @Test
    void a_listener_without_a_vip_translates_ipv6_to_ipv4_only_if_cross_family_is_set() throws IOException {
        assertThat(seen(Office.BALANCER.v6(), CROSSING))
                .extracting(Seen::server)
                .containsOnly("near");
        assertThat(seen(Office.BALANCER.v4(), NOT_CROSSING))
                .extracting(Seen::server)
                .containsOnly("near");
        assertThatThrownBy(() -> Conversation.tcp(office.client, Office.BALANCER.v6(), NOT_CROSSING))
                .isInstanceOf(ConnectException.class);
    }

    /**
     * Tests the translation of ICMP errors between IPv4 and IPv6. Packets hit the router's MTU limit after Weir has
     * translated them. So Weir must translate the router's ICMP errors back to the sender's address family.
     */
    @Test
    void both_ends_discover_a_path_mtu_of_1400_and_every_byte_arrives() throws Exception {
        limitRouterTo1400("add");
        try {
            for (String vip : Office.VIP.both()) {
                exchange(vip, BULK, megabytes);
                int clientMtu = office.client.pathMtu(vip);
                int serverMtu = office.far.pathMtu(Office.BALANCER.swapped().like(vip));
                // The router limits packets to 1400 bytes after Weir has translated them. Translation makes an IPv4
                // packet 20 bytes longer, so the IPv4 end may send only 1380 bytes. It makes an IPv6 packet 20 bytes
                // shorter, so the IPv6 end may send 1420.
                assertThat(List.of(clientMtu, serverMtu))
                        .isEqualTo(vip.contains(":") ? List.of(1420, 1380) : List.of(1380, 1420));
                Proof.say(
                        "%s: %d MB each way between %s and %s, every byte compared; path MTU %d at the client, %d at the server",
                        office.weir.attachedAs("eth0"), megabytes, vip, FAR.like(vip), clientMtu, serverMtu);
            }
        } finally {
            limitRouterTo1400("del");
            List.of(office.client, office.far).forEach(Host::forgetPathMtus);
        }
    }

    private void limitRouterTo1400(String addOrDel) {
        for (int family : List.of(4, 6)) {
            office.router.ip(
                    "route %s %s dev client mtu lock 1400".formatted(addOrDel, Office.CLIENT.of(family)),
                    "route %s %s dev far mtu lock 1400".formatted(addOrDel, Office.FAR.of(family)));
        }
    }

    private void exchange(String vip, int port, int megabytes) throws Exception {
        try (Visit visit = Visit.open(office.client, vip, port)) {
            visit.greet(new byte[0]);
            visit.exchange(megabytes);
        }
    }

    /**
     * Tries every datagram size around the MTUs of 1,280 and 1,500 bytes, over IPv4 and IPv6 and in both directions.
     */
    @Test
    void datagrams_survive_fragmentation_by_the_sender_and_by_weir() throws IOException {
        for (String vip : Office.VIP.both()) {
            try (Datagrams udp = office.client.withoutDontFragment(() -> Datagrams.open(office.client, vip, TO_FAR))) {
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
        for (String vip : Office.VIP.both()) {
            assertThatThrownBy(() -> Conversation.tcp(office.client, vip, TO_CLOSED))
                    .isInstanceOf(ConnectException.class);
            for (int bytes : List.of(1, 1000, 3000)) {
                try (Datagrams udp = Datagrams.open(office.client, vip, TO_CLOSED)) {
                    assertThatThrownBy(() -> udp.exchange(bytes)).isInstanceOf(PortUnreachableException.class);
                }
            }
        }
    }

    @Test
    void an_sni_route_can_lead_to_a_target_of_the_other_address_family() throws Exception {
        for (String vip : Office.VIP.both()) {
            assertThat(Visit.reached(office.client, vip, SniSite.PORT, Visit.hello("b.test", 0)))
                    .isEqualTo("far");
            try (Visit visit = Visit.open(office.client, vip, SniSite.PORT)) {
                assertThat(visit.greet(Visit.hello("a.test", 1700))).isEqualTo("named");
                visit.exchange(1);
            }
        }
        List.of(office.client, office.far).forEach(Host::forgetPathMtus);
    }

    @Test
    void if_a_target_refuses_a_syn_weir_tries_another_target_without_a_client_retransmission() throws IOException {
        long timeouts = office.client.counter("TcpExtTCPSynRetrans");
        for (String vip : Office.VIP.both()) {
            long refusals = office.near.counter("TcpOutRsts");
            assertThat(serversOfSixConnections(vip, RETRYING)).containsOnly("far");
            assertThat(office.near.counter("TcpOutRsts")).isGreaterThan(refusals);
        }
        assertThat(office.client.counter("TcpExtTCPSynRetrans")).isEqualTo(timeouts);
    }

    @Test
    void the_session_persistence_table_overrides_round_robin() throws IOException {
        for (String vip : Office.VIP.both()) {
            List<String> servers = serversOfSixConnections(vip, PERSISTENT);
            assertThat(servers).containsOnly(servers.getFirst());
        }
    }

    private List<String> serversOfSixConnections(String vip, int port) throws IOException {
        List<String> servers = new ArrayList<>();
        while (servers.size() < 6) {
            try (Conversation tcp = Conversation.tcp(office.client, vip, port)) {
                servers.add(tcp.seen().server());
            }
        }
        return servers;
    }

    @Test
    void a_local_target_can_use_an_interface_address_or_a_loopback_address() throws Exception {
        for (String vip : Office.VIP.both()) {
            for (int port : List.of(TO_THIS_HOST, TO_LOOPBACK)) {
                assertThat(seen(vip, port)).extracting(Seen::server).containsOnly("lb");
            }
            exchange(vip, BULK_TO_LOOPBACK, 1);
        }
        List.of(office.client, office.balancer).forEach(Host::forgetPathMtus);
    }

    /** The four address:port pairs of an open connection, formatted as Weir's commands print them. */
    private record Listed(String client, String listener, String source, String target) {}

    private Listed open(String vip) throws IOException {
        Conversation open = office.lab.closes(Conversation.tcp(office.client, vip, TO_FAR));
        return new Listed(
                text(Office.CLIENT.like(vip), open.local().getPort()),
                text(vip, TO_FAR),
                text(Office.BALANCER.swapped().like(vip), open.seen().client().getPort()),
                text(FAR.like(vip), SERVED));
    }

    /** Runs last, because tracing switches packets to a slower code path, which other tests must not use. */
    @Test
    @Order(Integer.MAX_VALUE)
    void cli_commands_show_both_the_ipv4_and_the_ipv6_addresses_of_a_translated_connection() throws IOException {
        Program trace = office.weir.trace("-n", "1000");
        Listed ipv4 = open(Site.VIP_V4);
        Listed ipv6 = open(Site.VIP_V6);
        Program explain = office.weir.startCommand("explain", ipv6.client(), ipv6.listener());
        List<String> connections = office.weir.ask("connections", "--limit", "100000");

        for (Listed one : List.of(ipv4, ipv6)) {
            trace.await(line -> hasInOrder(line, one.client(), one.listener(), "=>", one.source(), one.target()));
            trace.await(line -> hasInOrder(line, one.target(), one.source(), "=>", one.listener(), one.client()));
            assertThat(connections)
                    .anySatisfy(line ->
                            assertThat(line).contains(one.client(), one.listener(), one.source(), one.target()));
        }
        assertThat(explain.finish())
                .anyMatch(line -> hasInOrder(line, "target", ipv6.target()))
                .anyMatch(line -> hasInOrder(line, "the target sees", ipv6.source(), "translated"));
        trace.stop();
        office.weir.awaitNoTrace();
    }

    @Test
    void the_explain_command_predicts_the_target_and_the_source_address_of_a_new_connection() {
        for (String vip : Office.VIP.both()) {
            var answer = new Console(office.balancer)
                    .get("explain?client=%s&vip=%s"
                            .formatted(Office.CLIENT.like(vip), text(vip, TO_FAR))
                            .replace("[", "%5B")
                            .replace("]", "%5D"));
            assertThat(answer.path("target").asText()).isEqualTo(text(FAR.like(vip), SERVED));
            assertThat(answer.path("source").asText())
                    .isEqualTo(Office.BALANCER.swapped().like(vip));
            assertThat(answer.path("next-hop").asText())
                    .isEqualTo(Office.ROUTER.swapped().like(vip));
        }
    }

    @Test
    void status_shows_a_100_percent_share_if_one_target_serves_all_ipv4_and_ipv6_clients() {
        assertThat(office.weir.directly(PinnedNode::status).listeners())
                .filteredOn(listener -> listener.address().endsWith(":" + TO_FAR))
                .hasSize(4)
                .allSatisfy(listener -> assertThat(listener.targets().values())
                        .singleElement()
                        .satisfies(share -> assertThat(share).isCloseTo(100, within(0.1))));
    }

    private static String text(String address, int port) {
        return Endpoint.of(address, port).toString();
    }

    private static boolean hasInOrder(String line, String... parts) {
        int at = 0;
        for (String part : parts) {
            at = line.indexOf(part, at);
            if (at < 0) {
                return false;
            }
        }
        return true;
    }
}
