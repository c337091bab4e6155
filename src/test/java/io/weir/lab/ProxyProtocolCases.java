// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Settings.XdpMode;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests the PROXY header with nginx and HAProxy as receivers. HAProxy forwards to a {@link NamedEchoServer}, an echo server that
 * sends a greeting before the client sends anything.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class ProxyProtocolCases {

    private static final int NGINX_LISTEN_PORT = 80;
    private static final int ECHO_LISTEN_PORT = 25;
    private static final int BUSY_LISTEN_PORT = 26;
    private static final int CROSS_FAMILY_NGINX_PORT = 81;
    private static final int CROSS_FAMILY_ECHO_PORT = 27;
    private static final int BUSY_SERVER_PORT = 2626;
    private static final int BURST_CONNECTIONS = 60;

    /** Firewall rules that let only SYNs through, so the server's accept queue stays empty. */
    private static final String SYN_ONLY_RULES = """
            table inet handshakes {
              chain only { type filter hook input priority 0; tcp dport %d tcp flags & syn == 0 drop; }
            }
            """.formatted(BUSY_SERVER_PORT);

    private static final String NGINX_CONFIG = """
            daemon off;
            master_process off;
            pid %1$s/nginx.pid;
            events {}
            http {
              log_format ends "$proxy_protocol_addr $request";
              access_log %1$s/nginx.log ends;
              server {
                listen [::]:8080 ipv6only=off proxy_protocol;
                return 200 "$proxy_protocol_addr $proxy_protocol_port $proxy_protocol_server_addr $proxy_protocol_server_port";
              }
            }
            """;

    private static final String HAPROXY_CONFIG = """
            defaults
              timeout connect 30s
              timeout client 60s
              timeout server 60s
            listen tenant
              bind :::2525 v4v6 accept-proxy
              server one 127.0.0.1:7001
            """;

    private final OfficeNetwork office;
    private final XdpMode mode;
    private final String natMode;
    private final String version;

    ProxyProtocolCases(OfficeNetwork office, XdpMode mode, String natMode, String version) {
        this.office = office;
        this.mode = mode;
        this.natMode = natMode;
        this.version = version;
    }

    @BeforeAll
    void build() {
        if (natMode.equals("nat")) {
            office.balancer.enableForwarding();
            OfficeNetwork.CLIENT
                    .both()
                    .forEach(client -> office.near.route(client, OfficeNetwork.BALANCER.sameFamilyAs(client)));
        }
        Lab lab = office.lab;
        lab.write("nginx.log", ""); // clears the log, which earlier tests have written to
        NamedEchoServer.start(office.near, "tenant", 7001);
        office.near.start(
                "nginx",
                "-e",
                "stderr",
                "-c",
                lab.write("nginx.conf", NGINX_CONFIG.formatted(lab.file(""))).toString());
        office.near.start(
                "haproxy", "-db", "-f", lab.write("haproxy.cfg", HAPROXY_CONFIG).toString());
        office.near.awaitListening(8080, 2525);
        String options = ":mode :%s :proxy-protocol :%s ".formatted(natMode, version);
        String crossFamilyOptions = ":mode :full-nat :proxy-protocol :" + version;
        office.weir.runOrReconfigure(office.configuration(
                OfficeNetwork.proxies(NGINX_LISTEN_PORT, OfficeNetwork.NEAR, 8080, options)
                                .replace(
                                        ":port 8080",
                                        ":port 8080 :health-check {:type :http :interval-ms 1000 :timeout-ms 1000}")
                        + OfficeNetwork.proxies(ECHO_LISTEN_PORT, OfficeNetwork.NEAR, 2525, options)
                        + OfficeNetwork.proxies(BUSY_LISTEN_PORT, OfficeNetwork.NEAR, BUSY_SERVER_PORT, options)
                        + OfficeNetwork.proxies(
                                CROSS_FAMILY_NGINX_PORT, OfficeNetwork.NEAR.swapped(), 8080, crossFamilyOptions)
                        + OfficeNetwork.proxies(
                                CROSS_FAMILY_ECHO_PORT, OfficeNetwork.NEAR.swapped(), 2525, crossFamilyOptions)
                        + OfficeNetwork.proxies(
                                SniSite.PORT,
                                OfficeNetwork.NEAR,
                                8080,
                                options
                                        + ":sni-routes [{:sni-hostname \"a.test\" :target {:ip \"TARGET\" :port 2525}}]"),
                ":health-check-enabled true :health-check-defaults {:type :none} " + FullNatCases.API_AND_METRICS));
    }

    @AfterEach
    void flushFirewallRules() {
        List.of(office.near, office.client).forEach(host -> host.run("nft flush ruleset"));
    }

    private void assertNginxSeesClientAddress(String vip, int port) throws IOException {
        try (EchoConnection connection = EchoConnection.open(office.client, vip, port)) {
            connection.send("GET / HTTP/1.0\r\n\r\n".getBytes(US_ASCII));
            assertThat(new String(connection.socket().getInputStream().readAllBytes(), US_ASCII))
                    .endsWith("\r\n\r\n%s %d %s %d"
                            .formatted(
                                    OfficeNetwork.CLIENT.sameFamilyAs(vip),
                                    connection.socket().getLocalPort(),
                                    vip,
                                    port));
        }
    }

    /**
     * Checks that three kinds of client reach the echo server. The first sends no data and waits for the server's
     * greeting. The second sends many segments at once. The third sends a TLS ClientHello with a server name (SNI).
     */
    private void assertEchoServerReached(String vip) throws IOException {
        byte[] largePayload = new byte[30_000];
        new SplittableRandom(1).nextBytes(largePayload);
        assertThat(EchoConnection.respondingServer(office.client, vip, ECHO_LISTEN_PORT, new byte[0]))
                .isEqualTo("tenant");
        assertThat(EchoConnection.respondingServer(office.client, vip, ECHO_LISTEN_PORT, largePayload))
                .isEqualTo("tenant");
        assertThat(EchoConnection.respondingServer(
                        office.client, vip, SniSite.PORT, EchoConnection.clientHello("a.test", 1700)))
                .isEqualTo("tenant");
    }

    @Test
    @Order(2)
    void the_proxy_header_reaches_the_server_without_tcp_retransmissions() throws IOException {
        long timeouts = timeouts();
        for (String vip : OfficeNetwork.VIP.both()) {
            assertNginxSeesClientAddress(vip, NGINX_LISTEN_PORT);
            assertEchoServerReached(vip);
        }
        assertThat(timeouts()).isEqualTo(timeouts);
    }

    @Test
    @Order(2)
    void the_proxy_protocol_works_between_ipv4_and_ipv6_and_causes_no_tcp_timeouts() throws Exception {
        long timeouts = timeouts();
        for (String vip : OfficeNetwork.VIP.both()) {
            assertNginxSeesClientAddress(vip, CROSS_FAMILY_NGINX_PORT);
            assertThat(EchoConnection.respondingServer(office.client, vip, CROSS_FAMILY_ECHO_PORT, new byte[0]))
                    .isEqualTo("tenant");
            assertThat(EchoConnection.respondingServer(
                            office.client, vip, CROSS_FAMILY_ECHO_PORT, EchoConnection.clientHello("a.test", 30_000)))
                    .isEqualTo("tenant");
        }
        assertThat(timeouts()).isEqualTo(timeouts);
    }

    private long timeouts() {
        return office.client.counter("TcpExtTCPTimeouts") + office.near.counter("TcpExtTCPTimeouts");
    }

    @Test
    @Order(4)
    void health_checks_send_the_proxy_header_too() {
        Await.until(
                "nginx has accepted a check",
                () -> office.lab.read("nginx.log").contains(OfficeNetwork.BALANCER.v4() + " GET /health"));
    }

    /** The packet whose loss is simulated. A firewall rule drops the first matching packet of each connection. */
    enum Loss {
        HEADER(true, "input", "tcp dport { 8080, 2525 } tcp flags & psh != 0"),
        HEADER_ACK(true, "output", "tcp sport { 8080, 2525 } tcp flags & syn == 0"),
        HANDSHAKE_ACK(false, "output", "tcp flags & syn == 0");

        private final boolean isAtServer;
        private final String rules;

        Loss(boolean isAtServer, String hook, String match) {
            // Identify a connection by its address family and both ports. The client port alone is not unique, because
            // a later connection can reuse it.
            String connection = "meta nfproto . tcp sport . tcp dport";
            this.isAtServer = isAtServer;
            this.rules = """
                    table inet loss {
                      set hit { type nf_proto . inet_service . inet_service; flags dynamic; }
                      chain once { type filter hook %1$s priority 0; %2$s %3$s != @hit add @hit { %3$s } counter drop; }
                    }
                    """.formatted(hook, match, connection);
        }
    }

    @ParameterizedTest
    @EnumSource
    @Order(1)
    void the_proxy_header_arrives_once_despite_packet_loss(Loss loss) throws Exception {
        Host lossyHost = loss.isAtServer ? office.near : office.client;
        lossyHost.run("nft -f " + office.lab.write("loss.nft", loss.rules));

        try (ExecutorService clients = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Callable<Void>> tasks = new ArrayList<>();
            for (String vip : OfficeNetwork.VIP.both()) {
                tasks.add(() -> {
                    assertNginxSeesClientAddress(vip, NGINX_LISTEN_PORT);
                    return null;
                });
                tasks.add(() -> {
                    assertEchoServerReached(vip);
                    return null;
                });
            }
            for (Future<Void> future : clients.invokeAll(tasks)) {
                future.get();
            }
        }
        assertThat(lossyHost.run("nft list chain inet loss once")).containsPattern("packets ([89]|\\d\\d+) ");
    }

    /** A full accept queue makes the server drop PROXY headers, so Weir must resend them. */
    @Test
    @Order(6)
    void a_burst_of_connections_succeeds_even_if_the_server_backlog_overflows() throws Exception {
        long overflows = office.near.counter("TcpExtListenOverflows");
        office.near.sysctl("net.ipv4.tcp_syncookies=2");
        List<EchoConnection> burst = new ArrayList<>();
        try (ServerSocket server = office.near.in(() -> new ServerSocket(BUSY_SERVER_PORT, 16))) {
            office.near.run("nft -f " + office.lab.write("handshakes.nft", SYN_ONLY_RULES));
            for (int i = 0; i < BURST_CONNECTIONS; i++) {
                burst.add(office.lab.autoClose(EchoConnection.open(
                        office.client, OfficeNetwork.VIP.both().get(i % 2), BUSY_LISTEN_PORT)));
            }
            office.near.run("nft flush ruleset");
            for (int i = 0; i < BURST_CONNECTIONS; i++) {
                burst.get(i).send(request(i).getBytes(US_ASCII));
                burst.get(i).socket().shutdownOutput();
            }
            assertThat(office.near.counter("TcpExtListenOverflows")).isGreaterThan(overflows);

            Thread.ofPlatform().daemon().start(() -> echoUntilClosed(server));
            for (int i = 0; i < BURST_CONNECTIONS; i++) {
                assertThat(new String(burst.get(i).socket().getInputStream().readAllBytes(), US_ASCII))
                        .startsWith(version.equals("v1") ? "PROXY TCP" : "\r\n\r\n\0\r\nQUIT\n")
                        .endsWith(request(i));
            }
        } finally {
            office.near.sysctl("net.ipv4.tcp_syncookies=1");
        }
    }

    /** Returns the text of a request. Every third request is long enough to need several segments. */
    private static String request(int number) {
        return ("request " + number).repeat(number % 3 == 0 ? 500 : 1);
    }

    private static void echoUntilClosed(ServerSocket server) {
        while (!server.isClosed()) {
            try {
                Socket socket = server.accept();
                Thread.startVirtualThread(new FutureTask<>(() -> {
                    try (socket) {
                        return socket.getInputStream().transferTo(socket.getOutputStream());
                    }
                }));
            } catch (IOException closed) {
                return;
            }
        }
    }

    @Test
    @Order(3)
    void megabytes_of_data_arrive_intact_in_both_directions() throws Exception {
        exchange(8);
    }

    @Test
    @Tag("slow")
    @Order(5)
    void a_gigabyte_arrives_intact_in_both_directions() throws Exception {
        exchange(1024);
        Measurements.report(
                "%s, :%s, :%s: 1,024 MB each way in both families, every byte compared", mode, natMode, version);
    }

    private void exchange(int megabytes) throws Exception {
        for (String vip : OfficeNetwork.VIP.both()) {
            try (EchoConnection connection = EchoConnection.open(office.client, vip, ECHO_LISTEN_PORT)) {
                connection.sendAndReadName(new byte[0]);
                connection.exchange(megabytes);
            }
        }
    }
}
