package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Listen;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import io.weir.model.Target;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests NAT mode with the default settings. Covers how Weir chooses a connection's listener, source route and target.
 * Also runs iperf3, netcat and socat through Weir. The test network must have three servers.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class NatCases {

    private static final int WILDCARD_PORT = 90;
    private static final int ROUTED_PORT = 91;
    private static final int STICKY_PORT = 92;
    private static final int WEIGHTED_PORT = 93;
    private static final int IPERF_PORT = 5201;
    private static final int NC_PORT = 5202;
    private static final int SOCAT_PORT = 5203;
    private static final int PORTS_PER_CASE = 200;
    private static final int CLIENTS = 40;
    private static final int CONNECTIONS = 1000;
    private static final int BYTES = 16 << 20;

    /**
     * The chance that one statistical check of the weights fails by bad luck. There are four such checks, so the total
     * chance stays below one in a million.
     */
    private static final double SIGNIFICANCE = 1e-6 / 4;

    private final Site site;
    private final Weir weir;
    private int nextClientPort = 61_000;

    NatCases(Site site, Weir weir) {
        this.site = site;
        this.weir = weir;
    }

    @BeforeAll
    void configure() {
        site.client().address("eth0", "198.51.100.1/32", "198.51.100.200/32", "203.0.113.9/32", "2001:db8:9::1/128");
        site.client()
                .address(
                        "eth0",
                        IntStream.range(0, CLIENTS)
                                .mapToObj(i -> sticky(i) + "/32")
                                .toArray(String[]::new));
        site.balancer().route("198.51.100.0/24", Site.CLIENT_V4);
        site.balancer().route("203.0.113.0/24", Site.CLIENT_V4);
        site.balancer().route("10.99.0.0/24", Site.CLIENT_V4);
        site.balancer().route("2001:db8:9::/48", Site.CLIENT_V6);
        IntStream.rangeClosed(1, 3).forEach(i -> Backend.start(site.serverHost(i), Site.serverName(i), WEIGHTED_PORT));
        site.serverHost(1).start("iperf3", "-s", "-p", String.valueOf(IPERF_PORT));
        Desired desired = new Desired(
                List.of(
                        Site.proxy("vip", Site.VIP_V4, groupOf(site.serverV4(1))),
                        Site.proxy("any", Site.listen(Optional.empty(), WILDCARD_PORT), dualStackGroup(2)),
                        Site.proxy("same-port", Site.listen(Optional.empty(), Site.PORT), dualStackGroup(3)),
                        routedProxy(),
                        sticky(),
                        weightedProxy("weighted", Site.VIP_V4, site::serverV4),
                        weightedProxy("weighted6", Site.VIP_V6, site::serverV6)),
                Settings.DEFAULT);
        weir.runOrReconfigure(
                weir.configText(site.withPort(site.withPort(site.withPort(desired, SOCAT_PORT), IPERF_PORT), NC_PORT)));
        site.serverHost(1).awaitListening(IPERF_PORT);
    }

    private static Group groupOf(Endpoint endpoint) {
        return new Group(List.of(Target.of(endpoint)));
    }

    /** Returns a group of two targets: the IPv4 and the IPv6 address of this server. */
    private Group dualStackGroup(int server) {
        return new Group(List.of(Target.of(site.serverV4(server), 50), Target.of(site.serverV6(server), 50)));
    }

    private Proxy routedProxy() {
        Listen listen = Site.listen(Optional.empty(), ROUTED_PORT);
        return new Proxy(
                "routed",
                listen,
                dualStackGroup(1),
                List.of(
                        route("198.51.100.0/24", groupOf(site.serverV4(2))),
                        route("198.51.100.128/25", groupOf(site.serverV4(3))),
                        route("2001:db8:9::/48", groupOf(site.serverV6(2)))),
                List.of(),
                false,
                Optional.empty());
    }

    private static SourceRoute route(String prefix, Group group) {
        return new SourceRoute(new Source.Prefix(Cidr.parse(prefix)), group, false);
    }

    private Proxy sticky() {
        Group group = Site.group(site::serverV4, 34, 33, 33);
        Listen listen = Site.listen(Optional.of(Site.VIP_V4), STICKY_PORT);
        return new Proxy("sticky", listen, group, List.of(), List.of(), true, Optional.empty());
    }

    private static String sticky(int number) {
        return "10.99.0." + (number + 1);
    }

    /**
     * Creates a proxy with three targets, weighted 50, 30 and 20. The targets use a dedicated port, so that this
     * proxy's many flows cannot collide with the flows of other tests.
     */
    private static Proxy weightedProxy(String name, String vip, Function<Integer, Endpoint> server) {
        Group group = Site.group(
                number -> new Endpoint(server.apply(number).address(), Optional.empty(), WEIGHTED_PORT), 50, 30, 20);
        return Site.proxy(name, Site.listen(Optional.of(vip), WEIGHTED_PORT), group);
    }

    @ParameterizedTest(name = "{0}:{1} is served by {2}")
    @CsvSource({
        Site.VIP_V4 + ", 80, web1", // a VIP listener takes precedence over an interface listener
        "192.0.2.1, 80, web3",
        "2001:db8::1, 80, web3",
        "192.0.2.1, 90, web2",
        Site.VIP_V4 + ", 90, web2",
        "2001:db8::1, 90, web2",
        Site.VIP_V6 + ", 90, web2"
    })
    void a_wildcard_listener_serves_all_addresses_except_the_vips_of_other_listeners(
            String address, int port, String server) {
        // Use fresh client ports, because the UDP flows of earlier test cases still exist. A target cannot tell two
        // flows from one client port apart, even if they use different listeners. Weir would refuse the second flow.
        site.client().setEphemeralPorts(nextClientPort, PORTS_PER_CASE);
        nextClientPort += PORTS_PER_CASE;
        try {
            assertThat(ParallelClients.countByServer(10, () -> EchoClient.tcp(site.client(), address, port)))
                    .containsExactly(Map.entry(server, 10));
            assertThat(ParallelClients.countByServer(10, () -> EchoClient.udp(site.client(), address, port)))
                    .containsExactly(Map.entry(server, 10));
        } finally {
            site.client().setEphemeralPorts(32_768, 28_000);
        }
    }

    @ParameterizedTest(name = "{0} is routed to {2}")
    @CsvSource({
        "203.0.113.9, 192.0.2.1, web1", // no route matches, so the default target is used
        "198.51.100.1, 192.0.2.1, web2",
        "198.51.100.200, 192.0.2.1, web3", // the longer prefix wins
        Site.CLIENT_V6 + ", 2001:db8::1, web1",
        "2001:db8:9::1, 2001:db8::1, web2"
    })
    void the_source_route_with_the_longest_matching_prefix_wins(String client, String address, String server) {
        InetAddress local = InetAddress.ofLiteral(client);
        assertThat(ParallelClients.countByServer(
                        10, () -> EchoClient.tcp(site.client(), local, address, ROUTED_PORT, 10_000)))
                .containsExactly(Map.entry(server, 10));
        assertThat(ParallelClients.countByServer(10, () -> EchoClient.udp(site.client(), local, address, ROUTED_PORT)))
                .containsExactly(Map.entry(server, 10));
    }

    @Test
    void with_session_persistence_a_client_always_reaches_the_same_server() {
        Set<String> servers = new HashSet<>();
        for (int number = 0; number < CLIENTS; number++) {
            InetAddress local = InetAddress.ofLiteral(sticky(number));
            Map<String, Integer> counts = ParallelClients.countByServer(
                    8, () -> EchoClient.tcp(site.client(), local, Site.VIP_V4, STICKY_PORT, 10_000));
            assertThat(counts).as("client %s", local).hasSize(1);
            servers.addAll(counts.keySet());
        }
        // The probability that some server gets none of the 40 clients is one in three million.
        assertThat(servers).containsExactlyInAnyOrder("web1", "web2", "web3");
        Measurements.report(
                "session persistence: %d clients, 8 connections each, one server per client; servers used: %s",
                CLIENTS, servers);
    }

    @ParameterizedTest(name = "{0} to {1}")
    @CsvSource({"tcp, " + Site.VIP_V4, "tcp, " + Site.VIP_V6, "udp, " + Site.VIP_V4, "udp, " + Site.VIP_V6})
    void connections_are_distributed_by_weight_and_keep_the_clients_source_address(String protocol, String vip) {
        SortedMap<String, Integer> counts = ParallelClients.countByServer(
                CONNECTIONS,
                () -> protocol.equals("tcp")
                        ? EchoClient.tcp(site.client(), vip, WEIGHTED_PORT)
                        : EchoClient.udp(site.client(), vip, WEIGHTED_PORT));

        Distribution distribution = Distribution.of(counts, 50, 30, 20);
        Measurements.report("%s to %s: %s", protocol, vip, distribution);
        assertThat(distribution.total()).isEqualTo(CONNECTIONS);
        assertThat(distribution.pValue()).as(distribution.toString()).isGreaterThan(SIGNIFICANCE);
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void iperf3_works_for_tcp_uploads_tcp_downloads_and_udp(String vip) throws Exception {
        JsonNode upload = iperf(vip, "-P 2");
        assertTransferred(upload);
        JsonNode download = iperf(vip, "-R");
        assertTransferred(download);
        JsonNode datagrams = iperf(vip, "-u -b 200M -l 1200");
        assertThat(datagrams.at("/end/sum/packets").asLong()).isGreaterThan(BYTES / 1200);
        assertThat(datagrams.at("/end/sum/lost_percent").asDouble()).isLessThan(100);
        Measurements.report(
                "iperf3 to %s: %.1f and %.1f Gbit/s, %d datagrams with %.2f %% lost",
                vip,
                upload.at("/end/sum_received/bits_per_second").asDouble() / 1e9,
                download.at("/end/sum_received/bits_per_second").asDouble() / 1e9,
                datagrams.at("/end/sum/packets").asLong(),
                datagrams.at("/end/sum/lost_percent").asDouble());
    }

    /**
     * Checks that iperf3 transferred data. The receiver may count fewer bytes than were sent, because iperf3's
     * end-of-test message can overtake the last data.
     */
    private static void assertTransferred(JsonNode result) {
        assertThat(result.at("/end/sum_sent/bytes").asLong()).isGreaterThanOrEqualTo(BYTES);
        assertThat(result.at("/end/sum_received/bytes").asLong()).isGreaterThan(BYTES / 10);
    }

    private JsonNode iperf(String vip, String options) throws Exception {
        return new ObjectMapper().readTree(site.client().run("iperf3 -J -c " + vip + " -n " + BYTES + " " + options));
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void netcat_sends_and_receives_text(String vip) throws Exception {
        Lab lab = site.lab();
        Path request = lab.write("question", "question ".repeat(1000));
        Path response = lab.write("answer", "answer ".repeat(1000));
        Path received = lab.file("got");
        String family = vip.contains(":") ? "-6" : "-4";
        Program server = site.serverHost(1)
                .start("sh", "-c", "exec nc " + family + " -N -l " + NC_PORT + " <" + response + " >" + received);
        site.serverHost(1).awaitListening(NC_PORT);

        assertThat(site.client().run("nc -N " + vip + " " + NC_PORT + " <" + request))
                .isEqualTo(Files.readString(response));
        server.awaitSuccess();
        assertThat(received).hasSameTextualContentAs(request);
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void socat_sends_and_receives_a_file_at_the_same_time(String vip) {
        Path file = site.lab().file(Nginx.createAsset(site.lab(), "echoed", 4).name());
        Program server = site.serverHost(1)
                .start("socat", "-t", "20", "TCP6-LISTEN:" + SOCAT_PORT + ",ipv6only=0,reuseaddr", "EXEC:cat");
        site.serverHost(1).awaitListening(SOCAT_PORT);

        String command =
                "set -o pipefail; socat -t 20 - TCP:%s <%s | cmp - %<s".formatted(Endpoint.of(vip, SOCAT_PORT), file);
        assertThat(site.client().start("bash", "-c", command).awaitExit())
                .isEqualTo(new Program.Exit(0, List.of(), List.of()));
        server.awaitSuccess();
    }
}
