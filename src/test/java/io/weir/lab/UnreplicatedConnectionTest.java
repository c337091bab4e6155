// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Tests a failover of NAT connections that the old master never replicated. After the failover, only the server sends.
 * Like a host on the Internet, {@code client} has no route to the server's own address. The other two clients have one.
 */
@LabTest
class UnreplicatedConnectionTest {

    private static final String PROXIES = """
            {:name "v4" :listen {:address "192.0.2.80" :port 80} :default-target ["10.0.0.21:8080"]}
            {:name "same-target" :listen {:address "192.0.2.81" :port 81} :default-target ["10.0.0.21:8080"]}
            {:name "v6" :listen {:address "2001:db8::80" :port 80} :default-target ["[fd00::21]:8080"]}
            {:name "range" :listen {:address "192.0.2.80" :ports ["9000-9999"]} :default-target [{:ip "10.0.0.21"}]}
            {:name "header" :listen {:address "192.0.2.80" :port 82} :proxy-protocol :v2
             :default-target ["10.0.0.21:8082"]}
            {:name "sni" :listen {:address "192.0.2.80" :port 84} :default-target ["10.0.0.21:8084"]
             :sni-routes [{:sni-hostname "a.test" :target {:ip "10.0.0.21" :port 8085}}]}
            {:name "any-address" :listen {:interfaces ["eth0"] :port 83} :default-target ["10.0.0.21:8083"]}""";

    private static final List<String> VIPS = List.of("192.0.2.80/32", "192.0.2.81/32", "2001:db8::80/128");
    private static final List<String> GATEWAYS = List.of("10.0.0.254/32", "fd00::254/128");
    private static final int TIMEOUT_MS = (int) Await.DEFAULT_TIMEOUT.toMillis();

    /** Makes a proxy with SNI routes choose its default target at once. */
    private static final byte[] NOT_TLS = "GET / HTTP/1.0\r\n".getBytes(StandardCharsets.US_ASCII);

    private static Lab lab;
    private static Host client;
    private static Host routedClient;
    private static Host directClient;
    private static Host server;
    private static Host second;
    private static Connection ipv4;
    private static Connection ipv6;
    private static Connection toSharedTarget;
    private static Connection toPortRange;
    private static Connection withHeader;
    private static Connection withSniRoutes;
    private static Connection toWildcard;
    private static Connection fromRoutedClient;
    private static Connection direct;

    @BeforeAll
    static void openConnectionsAndFailOver() throws IOException {
        lab = new Lab();
        Host first = buildNetwork();
        Program firstNode = new Weir(first, "lb1").launch(config(1));
        Program secondNode = new Weir(second, "lb2").launch(config(2));
        List.of(firstNode, secondNode).forEach(node -> node.awaitLine(line -> line.contains(" ready: ")));
        // The kernel keeps forwarding, but nothing replicates the connections.
        firstNode.kill();

        ipv4 = Connection.open(client, "192.0.2.80", 80, 8080);
        ipv6 = Connection.open(client, "2001:db8::80", 80, 8080);
        toSharedTarget = Connection.open(client, "192.0.2.81", 81, 8080);
        toPortRange = Connection.open(client, "192.0.2.80", 9500, 9500);
        withHeader = Connection.open(client, "192.0.2.80", 82, 8082);
        withSniRoutes = Connection.open(client, "192.0.2.80", 84, 8084, NOT_TLS);
        toWildcard = Connection.open(client, "192.0.2.80", 83, 8083);
        fromRoutedClient = Connection.open(routedClient, "192.0.2.80", 80, 8080);
        direct = Connection.open(directClient, "10.0.0.21", 8080, 8080);
        // The PROXY header must arrive before the failover.
        assertThat(withHeader.serverEnd().getInputStream().read()).isEqualTo('\r');

        first.ip("link set eth0 down", "link set eth1 down");
        addFloatingAddresses(second);
        List.of(client, routedClient, directClient, server).forEach(host -> host.run("ip neighbour flush all"));
        // Send on all connections now, so that their recoveries overlap.
        for (Connection connection : List.of(
                ipv4, ipv6, toSharedTarget, toPortRange, withHeader, withSniRoutes, toWildcard, fromRoutedClient)) {
            connection.sendFromServer();
        }
    }

    @AfterAll
    static void stop() {
        lab.close();
    }

    @Test
    void an_ipv4_connection_survives() throws IOException {
        ipv4.assertClientReceivesAndAnswers();
    }

    @Test
    void an_ipv6_connection_survives() throws IOException {
        ipv6.assertClientReceivesAndAnswers();
    }

    @Test
    void a_connection_survives_if_several_proxies_share_its_target() throws IOException {
        toSharedTarget.assertClientReceivesAndAnswers();
    }

    @Test
    void a_connection_to_a_port_range_survives() throws IOException {
        toPortRange.assertClientReceivesAndAnswers();
    }

    @Test
    void a_connection_is_reset_if_the_clients_rst_for_the_untranslated_reply_reaches_the_server() {
        fromRoutedClient.assertClientIsReset();
    }

    @Test
    void a_connection_with_a_proxy_header_is_reset() {
        withHeader.assertClientIsReset();
    }

    @Test
    void a_connection_through_a_proxy_with_sni_routes_is_reset() {
        withSniRoutes.assertClientIsReset();
    }

    @Test
    void a_connection_to_a_wildcard_listener_is_reset() {
        toWildcard.assertClientIsReset();
    }

    /**
     * The client's packets bypass the load balancers, so the new master cannot tell this connection from one to a VIP.
     * The client answers each probe with an RST. A flow for such an RST would capture the server's packets.
     */
    @Test
    void a_connection_to_the_servers_own_address_is_not_disturbed() throws IOException {
        long resetsBefore = directClient.counter("TcpOutRsts");
        Await.until("the client has rejected a probe from each VIP", () -> {
            assertThatCode(direct::exchangeData).doesNotThrowAnyException();
            return directClient.counter("TcpOutRsts") >= resetsBefore + 2;
        });

        direct.exchangeData();
    }

    /** Creates a client network and a server network, and returns the first master. */
    private static Host buildNetwork() {
        Switch clientNetwork = new Switch(lab);
        Host serverNetwork = lab.host("backbone");
        serverNetwork.ip("link add fabric type bridge mcast_snooping 0", "link set fabric up");
        client = lab.host("client");
        server = lab.host("server");
        Host first = lab.host("lb1");
        second = lab.host("lb2");
        Host router = lab.host("router");
        int number = 0;
        for (Host host : List.of(first, second, router)) {
            number++;
            clientNetwork.connect(host, "192.0.2.%d/24".formatted(number), "2001:db8::%d/64".formatted(number));
            connect(serverNetwork, host, number);
            host.enableForwarding();
        }
        clientNetwork.connect(client, "192.0.2.10/24", "2001:db8::10/64");
        connect(serverNetwork, server, 21);
        server.defaultRoute("10.0.0.254", "fd00::254");
        routedClient = clientNetwork.addHost("routed", 12);
        routedClient.defaultRoute("192.0.2.3");
        directClient = clientNetwork.addHost("direct", 11);
        directClient.defaultRoute("192.0.2.3");
        addFloatingAddresses(first);
        lab.writeKey("keyring");
        return first;
    }

    private static void connect(Host serverNetwork, Host host, int number) {
        lab.link(serverNetwork, "p" + number, host, "eth1");
        serverNetwork.ip("link set p%d master fabric".formatted(number));
        host.address("eth1", "10.0.0.%d/24".formatted(number), "fd00::%d/64".formatted(number));
    }

    private static void addFloatingAddresses(Host node) {
        node.address("eth0", VIPS.toArray(String[]::new));
        node.address("eth1", GATEWAYS.toArray(String[]::new));
    }

    private static String config(int number) {
        return """
                {:proxies [%s]
                 :settings {:pin-path "%s" :xdp-mode :tc :max-connections 2000
                            :cluster {:enabled true :node-id "lb-%d" :bind-address "10.0.0.%3$d" :seeds ["10.0.0.%d:7946"]
                                      :keyring-file "%s"}}}
                """.formatted(PROXIES, lab.pins("lb" + number), number, 3 - number, lab.file("keyring"));
    }

    private record Connection(Socket clientEnd, Socket serverEnd) {

        static Connection open(Host from, String address, int port, int serverPort, byte... request)
                throws IOException {
            try (ServerSocket listener = server.in(ServerSocketChannel::open).socket()) {
                listener.bind(new InetSocketAddress(serverPort));
                listener.setSoTimeout(TIMEOUT_MS);
                Socket clientEnd = lab.autoClose(from.in(SocketChannel::open).socket());
                clientEnd.connect(new InetSocketAddress(InetAddress.ofLiteral(address), port), TIMEOUT_MS);
                clientEnd.getOutputStream().write(request);
                Socket serverEnd = lab.autoClose(listener.accept());
                clientEnd.setSoTimeout(TIMEOUT_MS);
                serverEnd.setSoTimeout(TIMEOUT_MS);
                assertThat(serverEnd.getInputStream().readNBytes(request.length))
                        .isEqualTo(request);
                return new Connection(clientEnd, serverEnd);
            }
        }

        void sendFromServer() throws IOException {
            serverEnd.getOutputStream().write('a');
        }

        void exchangeData() throws IOException {
            sendFromServer();
            assertClientReceivesAndAnswers();
        }

        void assertClientReceivesAndAnswers() throws IOException {
            assertThat(clientEnd.getInputStream().read()).isEqualTo('a');
            clientEnd.getOutputStream().write('b');
            assertThat(serverEnd.getInputStream().read()).isEqualTo('b');
        }

        void assertClientIsReset() {
            assertThatThrownBy(() -> clientEnd.getInputStream().read()).hasMessage("Connection reset");
        }
    }
}
