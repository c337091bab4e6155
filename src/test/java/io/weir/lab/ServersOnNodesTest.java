// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.lab.OfficeNetwork.DualStack;
import io.weir.linux.bpf.BpfMap;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests an HA pair whose two nodes also run the backend servers, in every forwarding mode.
 *
 * <pre>
 *   client ── router ──┬──────┬──────┬──  one switch
 *                 neighbour  lb1    lb2
 * </pre>
 */
@LabTest
class ServersOnNodesTest {

    private static final DualStack VIP = new DualStack("192.0.2.80", "2001:db8::80");
    private static final DualStack DSR_VIP = new DualStack("192.0.2.81", "2001:db8::81");
    private static final DualStack ROUTER = new DualStack("192.0.2.254", "2001:db8::fe");

    private static final Service FULL_NAT = new Service(VIP, 81, 9081, ":mode :full-nat");
    private static final Service HAIRPIN = new Service(VIP, 82, 9082, ":hairpin true");
    private static final Service NAT = new Service(VIP, 83, 9083, ":mode :nat");
    private static final Service DSR = new Service(DSR_VIP, 84, 84, ":mode :dsr");

    /**
     * A service that translates between IPv4 and IPv6. It tests that a node accepts packets from its own address:
     *
     * <ol>
     *   <li>Node A forwards a connection to a server on A, with A's address as the NAT source.
     *   <li>Node B takes over the connection, and keeps that NAT source.
     *   <li>B forwards packets to A. They look spoofed because they have A's source address, but A must accept them.
     * </ol>
     */
    private static final Service CROSS_FAMILY =
            new Service(VIP, 85, 9085, ":mode :full-nat :cross-family true :source-addresses [\"OWN\"]");

    /** A service that inserts a PROXY header. The resulting TCP sequence offset must survive a failover. */
    private static final Service WITH_PROXY_HEADER =
            new Service(VIP, 86, 9086, CROSS_FAMILY.options() + " :proxy-protocol :v1");

    private static final List<Service> SERVICES = List.of(FULL_NAT, HAIRPIN, NAT, DSR, CROSS_FAMILY, WITH_PROXY_HEADER);

    /** A payload larger than the links' MTU, but smaller than the loopback interface's MTU. */
    private static final String LARGE_PAYLOAD = "x".repeat(20_000);

    private static final int TIMEOUT_MS = 10_000;

    private record Service(DualStack vip, int port, int targetPort, String options) {}

    private record Node(Host host, DualStack addresses, Weir weir) {}

    private record OpenConnection(String description, EchoClient conversation, String server, String payload) {}

    private final Lab lab = new Lab();
    private final Switch lan = new Switch(lab);
    private final Host router = lab.host("router");
    private final Host client = lab.host("client");
    private final Host neighbour = lab.host("neighbour");
    private final List<OpenConnection> openConnections = new ArrayList<>();

    @AfterEach
    void cleanUp() {
        lab.close();
    }

    @Test
    void connections_to_servers_on_the_load_balancer_hosts_survive_a_failover() throws Exception {
        buildNetwork();
        Node first = addNode(1);
        Node second = addNode(2);
        moveVips(second, first);
        List<Program> programs = List.of(start(first, second), start(second, first));
        programs.forEach(program -> program.awaitLine(line -> line.contains(" ready: ")));
        for (Node node : List.of(first, second)) {
            Await.until("a node knows the other server in both families", () -> serverMacCount(node) == 2);
        }

        connect(client, FULL_NAT);
        connect(second.host(), FULL_NAT);
        connect(first.host(), first.addresses(), FULL_NAT); // bind explicitly, or the source would be the VIP
        connect(neighbour, HAIRPIN);
        connect(client, NAT);
        connect(client, DSR);
        connect(client, CROSS_FAMILY);
        connect(client, WITH_PROXY_HEADER);
        Await.until("the backup has replicas of all connections", () -> {
            assertAllRespond("at first"); // keep sending until the UDP flows count as established
            return replicaCount(second) == openConnections.size() || connectionCount(second) > 0;
        });
        assertAllRespond("with shadows");
        assertThat(connectionCount(second)).as("connections of the backup").isZero();

        moveVips(first, second);
        assertAllRespond("after the move");
        programs.forEach(Program::kill);
        moveVips(second, first);
        assertAllRespond("after the move back, without processes");
    }

    private void buildNetwork() {
        router.enableForwarding();
        lan.connect(router, ROUTER);
        lan.connect(neighbour, OfficeNetwork.NEIGHBOUR);
        lab.link(router, "client", client, "eth0");
        router.address("client", "198.51.100.1/24", "2001:db8:1::1/64");
        client.address("eth0", OfficeNetwork.CLIENT.v4() + "/24", OfficeNetwork.CLIENT.v6() + "/64");
        client.defaultRoute("198.51.100.1", "2001:db8:1::1");
    }

    private Node addNode(int number) {
        Host host = lab.host("lb" + number);
        DualStack addresses = new DualStack("192.0.2." + number, "2001:db8::" + number);
        lan.connect(host, addresses);
        host.defaultRoute(ROUTER.v4(), ROUTER.v6());
        addVip(host, DSR_VIP, "lo");
        host.run("for f in -4 -6; do ip $f rule add sport %d table 100; done".formatted(NAT.targetPort()));
        for (Service service : SERVICES) {
            for (String address : (service.equals(DSR) ? DSR_VIP : addresses).both()) {
                Backend.start(
                        host, host.role(), new InetSocketAddress(InetAddress.ofLiteral(address), service.targetPort()));
            }
        }
        return new Node(host, addresses, new Weir(host, host.role()));
    }

    /** Adds the VIP. The IPv6 VIP is marked deprecated, so that the host does not pick it as a source address. */
    private static void addVip(Host host, DualStack vip, String device) {
        host.run("ip addr add %s/32 dev %s; ip addr add %s/128 dev %2$s nodad preferred_lft 0"
                .formatted(vip.v4(), device, vip.v6()));
    }

    private Program start(Node node, Node peer) {
        Path keyring = lab.writeKey("keyring-" + node.host().role());
        StringBuilder proxies = new StringBuilder();
        for (Service service : SERVICES) {
            for (int family : List.of(4, 6)) {
                int targetFamily = !service.options().contains(":cross-family") ? family : family == 4 ? 6 : 4;
                proxies.append("""
                        {:name "p%d-%d" :listen {:interfaces ["eth0"] :address "%s" :port %1$d} %s
                         :algorithm :round-robin :default-target [{:ip "%s" :port %d} {:ip "%s" :port %6$d}]}
                        """.formatted(
                        service.port(),
                        family,
                        service.vip().forFamily(family),
                        service.options().replace("OWN", node.addresses().forFamily(targetFamily)),
                        node.addresses().forFamily(targetFamily),
                        service.targetPort(),
                        peer.addresses().forFamily(targetFamily)));
            }
        }
        return node.weir().launch("""
                {:proxies [%s]
                 :settings {:pin-path "%s" :max-connections 2000 :admin-api {:enabled true}
                            :cluster {:enabled true :node-id "%s" :bind-address "%s" :seeds ["%s:7946"]
                                      :keyring-file "%s"}}}
                """.formatted(
                        proxies,
                        node.weir().pinPath(),
                        node.host().role(),
                        node.addresses().v4(),
                        peer.addresses().v4(),
                        keyring));
    }

    /**
     * Moves the VIPs to the node {@code to}, as VRRP would. Also routes the servers' replies through that node, because
     * NAT mode requires all replies to pass through the master.
     */
    private void moveVips(Node from, Node to) {
        from.host().run("ip addr flush dev eth0 to %s; ip addr flush dev eth0 to %s".formatted(VIP.v4(), VIP.v6()));
        addVip(to.host(), VIP, "eth0");
        for (int family : List.of(4, 6)) {
            from.host()
                    .run("ip -%d route replace default via %s table 100"
                            .formatted(family, to.addresses().forFamily(family)));
            to.host().run("ip -%d route replace default via %s table 100".formatted(family, ROUTER.forFamily(family)));
        }
        String mac = to.host()
                .run("ip -o link show dev eth0 | sed 's/.*ether \\([^ ]*\\).*/\\1/'")
                .strip();
        for (Host host : List.of(router, neighbour, from.host())) {
            host.run("for a in %s %s %s %s; do ip neigh replace $a lladdr %s dev eth0; done"
                    .formatted(VIP.v4(), VIP.v6(), DSR_VIP.v4(), DSR_VIP.v6(), mac));
        }
    }

    /** Opens a TCP connection and a UDP socket to each server, in each family. */
    private void connect(Host from, Service service) throws IOException {
        connect(from, new DualStack("0.0.0.0", "::"), service);
    }

    private void connect(Host from, DualStack source, Service service) throws IOException {
        for (int family : List.of(4, 6)) {
            String vip = service.vip().forFamily(family);
            InetAddress local = InetAddress.ofLiteral(source.forFamily(family));
            for (boolean isTcp : List.of(true, false)) {
                String description =
                        "%s from %s to %s, %s".formatted(isTcp ? "TCP" : "UDP", from.role(), vip, service.options());
                List<String> servers = new ArrayList<>();
                for (int i = 0; i < 2; i++) {
                    EchoClient conversation = lab.autoClose(
                            isTcp
                                    ? EchoClient.tcp(from, local, vip, service.port(), TIMEOUT_MS)
                                    : EchoClient.udp(from, local, vip, service.port()));
                    if (service.equals(WITH_PROXY_HEADER) && conversation instanceof EchoClient.Tcp stream) {
                        // The server echoes the PROXY header like any other line.
                        assertThat(stream.receive())
                                .contains(" PROXY TCP" + family + " ")
                                .endsWith(" " + stream.local().getPort() + " " + service.port());
                    }
                    servers.add(conversation.requestDetails().server());
                    openConnections.add(new OpenConnection(
                            description, conversation, servers.getLast(), isTcp ? LARGE_PAYLOAD : "small"));
                }
                assertThat(servers).as(description).containsExactlyInAnyOrder("lb1", "lb2");
            }
        }
    }

    private void assertAllRespond(String phase) {
        for (OpenConnection connection : openConnections) {
            String description = connection.description() + ", server " + connection.server() + ", " + phase;
            try {
                assertThat(connection
                                .conversation()
                                .requestDetails(connection.payload() + phase)
                                .server())
                        .as(description)
                        .isEqualTo(connection.server());
            } catch (IOException e) {
                throw new AssertionError(description, e);
            }
        }
    }

    private static int replicaCount(Node node) {
        return new LabAdminClient(node.host())
                .get("cluster/nodes")
                .at("/lb1/shadows")
                .asInt();
    }

    private static int connectionCount(Node node) {
        return new LabAdminClient(node.host())
                .get("connections/count")
                .required("count")
                .asInt();
    }

    private static int serverMacCount(Node node) {
        AtomicInteger count = new AtomicInteger();
        try (Stream<Path> pins = Files.walk(node.weir().pinPath());
                BpfMap map = BpfMap.open(pins.filter(pin -> pin.endsWith(MapShape.SERVER_MACS))
                        .findFirst()
                        .orElseThrow())) {
            map.forEach((_, _) -> count.incrementAndGet());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return count.get();
    }
}
