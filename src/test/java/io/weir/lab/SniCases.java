package io.weir.lab;

import static io.weir.lab.EchoConnection.clientHello;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.Settings.XdpMode;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests SNI routing with real clients and servers. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class SniCases {

    /**
     * Shell commands that simulate a bad network on a host. They drop 1 % of incoming packets, and delay 2 % to cause
     * reordering.
     */
    private static final String LOSSY_LINK_SCRIPT = """
            ip link add slow type veth peer name late
            ip link set late address $(ip -br link show eth0 | awk '{ print $3 }') up
            ip link set slow up
            sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.late.rp_filter=0
            tc qdisc add dev slow root tbf rate 100mbit burst 1600 limit 1000000
            nft 'table netdev bad { chain in { type filter hook ingress device eth0 priority 0;
                meta l4proto tcp numgen inc mod 101 50 drop; meta l4proto tcp numgen inc mod 50 25 fwd to slow; }; }'
            """;

    @Parameter
    XdpMode mode;

    private Path pem;
    private final SniSite sni;

    SniCases(SniSite sni) {
        this.sni = sni;
    }

    @BeforeAll
    void build() {
        pem = TlsServers.start(sni.server);
    }

    /**
     * Switches the shared node to another XDP mode. Each mode uses its own range of client ports, so that new
     * connections never match flows that an earlier mode left behind.
     */
    @BeforeParameterizedClassInvocation
    void switchMode(XdpMode mode) {
        sni.client.setEphemeralPorts(25_000 + 10_000 * mode.ordinal(), 10_000);
        sni.switchMode(mode);
        assertThat(sni.weir.attachMode("front")).isEqualToIgnoringCase(mode.name());
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void each_sni_name_is_routed_to_its_own_server_and_the_client_address_is_preserved(String vip) {
        // Choose the curves explicitly. The system's default may be P-384, which needs several times more CPU time.
        List<String> responses = curl(
                        vip,
                        "-Z --parallel-max 8 --parallel-immediate --curves X25519:P-256 --http1.1 -H 'Connection: close'",
                        "t[0-9].example.com/[1-20]")
                .lines()
                .toList();
        String client = vip.contains(":") ? Site.CLIENT_V6 : Site.CLIENT_V4;
        assertThat(responses)
                .hasSize(200)
                .allMatch(line -> line.matches("(t\\d) \\1.example.com \\S*" + client + ".*"));
        Measurements.report(
                "%s: %d handshakes over ten names to %s, none at a wrong server", mode, responses.size(), vip);
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void http2_and_client_certificates_work_end_to_end(String vip) {
        assertThat(curl(vip, "--http2 --cert " + pem + " -w 'HTTP/%{http_version}\\n'", "t{0,9}.example.com"))
                .matches("t0 .*CN=lab\nHTTP/2\nt9 .*CN=lab\nHTTP/2\\s*");
    }

    @ParameterizedTest
    @ValueSource(strings = {"1.2", "1.3"})
    void openssl_can_resume_a_tls_session_through_an_sni_route(String version) {
        // With OpenSSL 3.5 or later, this also tests a ClientHello that spans two TCP segments, because of the large
        // post-quantum key share.
        for (String name : List.of("t0", "t9")) {
            String command =
                    "printf 'GET / HTTP/1.0\\r\\n\\r\\n' | timeout 30 openssl s_client -ign_eof -CAfile %s -connect %s:443 -tls%s -servername %s.example.com -sess_%%s %s 2>&1"
                            .formatted(
                                    pem,
                                    Site.VIP_V4,
                                    version.replace('.', '_'),
                                    name,
                                    sni.site.lab().file("session"));
            String expected = name + " " + name + ".example.com";
            assertThat(sni.client.run(command.formatted("out"))).contains("New, TLSv" + version, expected);
            assertThat(sni.client.run(command.formatted("in"))).contains("Reused, TLSv" + version, "\n" + name + " ");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void routing_tries_the_exact_name_then_a_wildcard_then_the_default_target(String vip) throws Exception {
        assertThat(sni.respondingServer(vip, clientHello("Exact.A.test.", 0))).isEqualTo("exact");
        assertThat(sni.respondingServer(vip, clientHello("other.a.test", 0))).isEqualTo("any");
        assertThat(sni.respondingServer(vip, clientHello("two.labels.a.test", 0)))
                .isEqualTo("default");
        assertThat(sni.respondingServer(vip, clientHello("a.test", 0))).isEqualTo("default");
        assertThat(sni.respondingServer(vip, "SSH-2.0-lab\r\n".getBytes(StandardCharsets.US_ASCII)))
                .isEqualTo("default");
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void a_partial_client_hello_is_acknowledged_so_that_the_client_sends_the_rest(String vip) throws Exception {
        assertThat(sni.respondingServer(vip, clientHello("exact.a.test", 16_300)))
                .as("ClientHello larger than the initial window")
                .isEqualTo("exact");
        byte[] hello = clientHello("exact.a.test", 0);
        for (int splitOffset = 1; splitOffset < hello.length; splitOffset++) {
            try (EchoConnection connection = sni.open(vip)) {
                connection.send(Arrays.copyOf(hello, splitOffset));
                connection.send(Arrays.copyOfRange(hello, splitOffset, hello.length));
                assertThat(connection.readServerName(hello))
                        .as("Nagle's algorithm, cut at %d", splitOffset)
                        .isEqualTo("exact");
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void sni_routing_works_for_local_clients_and_local_targets(String vip) throws Exception {
        for (int padding : List.of(0, 3000)) {
            assertThat(sni.respondingServer(vip, clientHello("local.test", padding)))
                    .isEqualTo("local");
            if (mode != XdpMode.NATIVE) { // lo does not support native XDP
                assertThat(EchoConnection.respondingServer(
                                sni.site.balancer(), vip, SniSite.PORT, clientHello("exact.a.test", padding)))
                        .isEqualTo("exact");
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void the_client_gets_a_reset_if_the_target_refuses_the_connection(String vip) throws Exception {
        long resetsBefore = sni.server.counter("TcpOutRsts");
        try (EchoConnection connection = sni.open(vip)) {
            assertThatThrownBy(() -> connection.sendAndReadName(clientHello("closed.test", 3000)))
                    .hasMessageContaining("reset");
        }
        assertThat(sni.server.counter("TcpOutRsts")).isGreaterThan(resetsBefore);
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void each_connection_is_routed_by_its_own_sni_name_even_if_the_client_port_is_reused(String vip) throws Exception {
        for (String name : List.of("exact", "any", "any", "exact")) {
            try (EchoConnection connection = EchoConnection.open(sni.client, 20_000, vip, SniSite.PORT)) {
                assertThat(connection.sendAndReadName(clientHello(name + ".a.test", 0)))
                        .isEqualTo(name);
                connection.socket().setSoLinger(true, 0);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void the_connection_list_shows_the_new_sni_route_when_a_client_reconnects_from_the_same_port(String vip)
            throws Exception {
        assertThat(routeOf(vip, clientHello("Exact.A.test.", 0))).contains("exact.a.test");
        assertThat(routeOf(vip, clientHello("a.test", 0))).isEmpty();
        assertThat(routeOf(vip, clientHello("other.a.test", 16_300))).contains("*.a.test");
        assertThat(routeOf(vip, clientHello("local.test", 0))).contains("local.test");
    }

    private Optional<String> routeOf(String vip, byte[] hello) throws Exception {
        try (EchoConnection connection = EchoConnection.open(sni.client, 20_001, vip, SniSite.PORT)) {
            connection.sendAndReadName(hello);
            connection.socket().setSoLinger(true, 0);
            return sni.routeOf(connection);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void no_byte_is_corrupted_despite_packet_loss_and_reordering(String vip) throws Exception {
        exchangeOverLossyLink(vip, 16);
    }

    @Tag("slow")
    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void a_gigabyte_arrives_intact_despite_packet_loss_and_reordering(String vip) throws Exception {
        exchangeOverLossyLink(vip, 1024);
    }

    private void exchangeOverLossyLink(String vip, int megabytes) throws Exception {
        List<Host> hosts = List.of(sni.client, sni.server);
        Path defaults =
                sni.site.lab().write("sysctl.conf", sni.client.run("sysctl net.ipv4.tcp_dsack net.ipv4.tcp_rmem"));
        // This test checks that Weir never corrupts a SACK block, so rule out other causes of invalid blocks:
        // - Reports of duplicate segments (D-SACK): turn them off.
        // - A client that drops data after SACKing it: give the client a large receive buffer.
        sni.client.run("sysctl -qw net.ipv4.tcp_dsack=0 net.ipv4.tcp_rmem='4096 33554432 33554432'");
        long outOfOrder = sni.client.counter("TcpExtTCPOFOQueue");
        long discardedBefore = sni.server.counter("TcpExtTCPSACKDiscard");
        hosts.forEach(host -> host.run(LOSSY_LINK_SCRIPT));
        try (EchoConnection connection = sni.open(vip)) {
            assertThat(connection.sendAndReadName(clientHello("exact.a.test", 1700)))
                    .isEqualTo("exact");
            connection.exchange(megabytes);
        } finally {
            hosts.forEach(host -> host.run("nft delete table netdev bad; ip link del slow; ip tcp_metrics flush all"));
            sni.client.run("sysctl -qp " + defaults);
        }
        outOfOrder = sni.client.counter("TcpExtTCPOFOQueue") - outOfOrder;
        assertThat(outOfOrder).as("out-of-order segments at the client").isPositive();
        assertThat(sni.server.counter("TcpExtTCPSACKDiscard") - discardedBefore)
                .as("invalid SACK blocks")
                .isZero();
        hosts.forEach(host -> assertThat(host.counter("TcpInCsumErrors")).isZero());
        Measurements.report(
                "%s: %d MB each way through %s, every byte compared; %d segments came out of order",
                mode, megabytes, vip, outOfOrder);
    }

    private String curl(String vip, String options, String hostAndPath) {
        return sni.client.run(
                "curl --no-progress-meter -m 30 --noproxy '*' --cacert %s --capath %s --connect-to '::%s:' %s 'https://%s'"
                        .formatted(
                                pem, pem.getParent(), vip.contains(":") ? "[" + vip + "]" : vip, options, hostAndPath));
    }
}
