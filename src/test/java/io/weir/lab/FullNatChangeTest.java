// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.lab.EchoClient.EchoReply;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/** Tests full NAT connections across mode changes, restarts, table resizes and source port exhaustion. */
@LabTest
class FullNatChangeTest {

    private static String proxies(String options) {
        return OfficeNetwork.proxies(Site.PORT, OfficeNetwork.NEAR, Site.SERVER_PORT, options);
    }

    /** Opens TCP and UDP flows over IPv4 and IPv6, and records the source address that the server sees. */
    private static void openFlows(Host client, Map<EchoClient, EchoReply> firstReplies, OfficeNetwork.DualStack source)
            throws IOException {
        for (String vip : OfficeNetwork.VIP.both()) {
            for (EchoClient connection :
                    List.of(EchoClient.tcp(client, vip, Site.PORT), EchoClient.udp(client, vip, Site.PORT))) {
                firstReplies.put(client.lab().autoClose(connection), connection.requestDetails());
                assertThat(firstReplies.get(connection).address()).isEqualTo(source.sameFamilyAs(vip));
            }
        }
    }

    private static void assertUnchanged(Map<EchoClient, EchoReply> firstReplies) throws IOException {
        for (EchoClient connection : firstReplies.keySet()) {
            assertThat(connection.requestDetails()).isEqualTo(firstReplies.get(connection));
        }
    }

    @Test
    @Tag("slow")
    void routing_and_rate_limiting_still_work_in_full_nat() throws IOException {
        try (OfficeNetwork office = new OfficeNetwork(XdpMode.TC)) {
            List.of(office.near, office.far, office.container).forEach(host -> Backend.start(host, host.role(), 8085));
            office.startNode(
                    """
                    {:name "range" :mode :full-nat :listen {:interfaces ["eth0"] :address "192.0.2.80" :port "8080-8089"}
                     :default-target [{:ip "192.0.2.21" :weight 50} {:ip "10.80.1.2" :weight 50}]
                     :source-routes [{:source "192.0.2.11/32" :target {:ip "172.17.0.2"}}]}
                    """, ":admin-api {:enabled true} :rate-limits {:per-source {:requests-per-sec 1 :burst 41}}");
            Callable<EchoClient> connect = () -> office.lab.autoClose(EchoClient.tcp(office.client, Site.VIP_V4, 8085));
            Map<EchoClient, EchoReply> firstReplies = new HashMap<>();
            for (EchoClient connection : ParallelClients.repeat(30, connect)) {
                firstReplies.put(connection, connection.requestDetails());
            }
            assertThat(firstReplies.values()).extracting(EchoReply::server).containsOnly("near", "far");
            try (EchoClient routed = EchoClient.tcp(office.neighbour, Site.VIP_V4, 8085)) {
                assertThat(routed.requestDetails().server()).isEqualTo("container");
            }

            office.weir
                    .start(
                            List.of(),
                            "drain",
                            "192.0.2.21:any",
                            "-c",
                            office.lab.file("weir.edn").toString())
                    .awaitSuccess();
            for (EchoClient connection : ParallelClients.repeat(10, connect)) {
                assertThat(connection.requestDetails().server()).isEqualTo("far");
            }
            assertUnchanged(firstReplies);

            office.client.run("for i in $(seq 100); do echo | socat -u - UDP:192.0.2.80:8085; done");
            assertThat(office.weir.packetCount("source_limited")).isPositive();
        }
    }

    /** These tests run in order. Each reuses the Weir process that the previous test started. */
    @Nested
    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    @TestMethodOrder(MethodOrderer.OrderAnnotation.class)
    class Restarts {

        private static final int TO_CONTAINER = 81;
        private static final String LARGER_TABLE = ":max-connections 200000";
        private static final String FULL_NAT = proxies(":mode :full-nat")
                + OfficeNetwork.proxies(TO_CONTAINER, OfficeNetwork.CONTAINER, Site.SERVER_PORT, ":mode :full-nat");

        private OfficeNetwork office;
        private Program node;

        @BeforeAll
        void prepare() {
            office = new OfficeNetwork(XdpMode.TC);
            List.of(office.near, office.container).forEach(host -> Backend.start(host, host.role(), Site.SERVER_PORT));
        }

        @AfterAll
        void close() {
            office.close();
        }

        @Test
        @Order(1)
        void connections_keep_their_source_address_across_reconfiguration_and_restarts() throws IOException {
            Map<EchoClient, EchoReply> firstReplies = new HashMap<>();
            office.near.route(OfficeNetwork.CLIENT.v4(), OfficeNetwork.BALANCER.v4());
            office.near.route(OfficeNetwork.CLIENT.v6(), OfficeNetwork.BALANCER.v6());
            office.balancer.enableForwarding();
            try {
                node = office.startNode(proxies(""), "");
                openFlows(office.client, firstReplies, OfficeNetwork.CLIENT);

                reload(proxies(":mode :full-nat :source-addresses [\"192.0.2.81\" \"2001:db8::81\"]"), "");
                openFlows(office.client, firstReplies, OfficeNetwork.SPARE);
                assertUnchanged(firstReplies);

                reload(proxies(":hairpin true"), "");
                openFlows(office.client, firstReplies, OfficeNetwork.CLIENT);
                openFlows(office.neighbour, firstReplies, OfficeNetwork.VIP);
                openFlows(office.near, firstReplies, OfficeNetwork.VIP);
                assertUnchanged(firstReplies);

                node.kill();
                openFlows(office.neighbour, firstReplies, OfficeNetwork.VIP);
                assertUnchanged(firstReplies);

                node = office.startNode(proxies(""), LARGER_TABLE);
                openFlows(office.client, firstReplies, OfficeNetwork.CLIENT);
                assertUnchanged(firstReplies);
            } finally {
                firstReplies.keySet().forEach(EchoClient::close);
                office.near.ip("route del " + OfficeNetwork.CLIENT.v4(), "route del " + OfficeNetwork.CLIENT.v6());
                office.balancer.sysctl("net.ipv4.ip_forward=0", "net.ipv6.conf.all.forwarding=0");
            }
        }

        @Test
        @Order(2)
        void udp_flows_switch_to_the_new_source_address_when_the_old_address_is_replaced() throws IOException {
            serveFullNat();
            try (EchoClient udp = EchoClient.udp(office.client, Site.VIP_V4, TO_CONTAINER)) {
                udp.requestDetails();
                assertThat(udp.requestDetails().address()).isEqualTo("172.17.0.1");

                office.balancer.sysctl("net.ipv4.conf.container.promote_secondaries=1");
                office.balancer.ip(
                        "address add 172.17.0.9/24 dev container", "address del 172.17.0.1/24 dev container");
                Await.until(
                        "the target sees the new address",
                        () -> office.client.in(udp::requestDetails).address().equals("172.17.0.9"));
            }
        }

        /** Uses a dedicated client host, because the test asserts that this host has had no TCP timeouts. */
        @Test
        @Order(3)
        void a_connection_is_reset_immediately_if_the_data_path_has_lost_its_flow() throws IOException {
            serveFullNat();
            try (EchoClient connection = EchoClient.tcp(office.far, Site.VIP_V4, Site.PORT)) {
                connection.requestDetails();
                node.stop();
                office.weir.runInProcess(pinned -> pinned.detach(false));
                startWithAllPortsEphemeral();

                assertThatThrownBy(connection::requestDetails).hasMessage("Connection reset");
                assertThat(SniSite.counter(office.far, "TcpExtTCPTimeouts")).isZero();
            }
        }

        @Test
        @Order(4)
        void weir_reserves_ports_for_nat_if_the_ephemeral_port_range_leaves_none_free() throws IOException {
            if (node == null || !node.isAlive()) {
                startWithAllPortsEphemeral();
            }

            assertThat(reservedPorts()).isEqualTo("2000,32768-65535");
            try (EchoClient connection = EchoClient.tcp(office.client, Site.VIP_V4, Site.PORT)) {
                assertThat(connection.requestDetails().client().getPort()).isGreaterThanOrEqualTo(32_768);
            }
            office.balancer.sysctl("net.ipv4.ip_local_port_range=32768 60999");
            office.balancer.ip("address add 192.0.2.2/32 dev eth0");
            Await.until(
                    "the port reservation is released", () -> reservedPorts().equals("2000"));
            office.balancer.sysctl("net.ipv4.ip_local_port_range=1024 65535");
            office.balancer.ip("address del 192.0.2.2/32 dev eth0");
            Await.until("the ports are reserved again", () -> !reservedPorts().equals("2000"));
            node.stop();
            office.weir.detach();
            assertThat(reservedPorts()).isEqualTo("2000");
            assertThat(office.balancer.run("ip -o link")).doesNotContain("weir-");
        }

        private void serveFullNat() {
            if (node == null) {
                node = office.startNode(FULL_NAT, LARGER_TABLE);
            } else {
                reload(FULL_NAT, LARGER_TABLE);
            }
        }

        private void startWithAllPortsEphemeral() {
            office.balancer.sysctl("net.ipv4.ip_local_port_range=1024 65535", "net.ipv4.ip_local_reserved_ports=2000");
            node = office.startNode(FULL_NAT, "");
        }

        private void reload(String proxies, String settings) {
            office.weir.reconfigure(office.configuration(proxies, settings));
        }

        private String reservedPorts() {
            return office.balancer
                    .run("sysctl -n net.ipv4.ip_local_reserved_ports")
                    .strip();
        }
    }

    @Test
    @Tag("slow")
    void a_shortage_of_nat_ports_is_logged_and_ends_when_a_source_address_is_added() throws IOException {
        try (OfficeNetwork office = new OfficeNetwork(XdpMode.TC)) {
            Backend.start(office.near, "near", Site.SERVER_PORT);
            office.balancer.run("sysctl -qw net.ipv4.ip_local_port_range='1024 49151'");
            Program node = office.startNode(proxies(":mode :full-nat"), ":admin-api {:enabled true}");
            exhaustSourcePorts(office, 20_000);

            assertThat(node.awaitLine(line -> line.contains("lack of source ports")))
                    .contains("add an address to :source-addresses; each gives a target 16384 ports");
            assertThat(office.weir.packetCount("no_source_port")).isPositive();
            assertThat(office.weir.start(List.of(), "status").awaitSuccess())
                    .anyMatch(line -> line.matches(".* no_port +[1-9].*"));

            String twoSources = ":mode :full-nat :source-addresses [\"192.0.2.80\" \"192.0.2.81\" \"2001:db8::80\"]";
            assertThat(office.weir
                            .reload(office.configuration(proxies(twoSources), ":admin-api {:enabled true}"))
                            .status())
                    .isZero();
            try (EchoClient connection = EchoClient.udp(office.neighbour, Site.VIP_V4, Site.PORT)) {
                assertThat(connection.requestDetails().server()).isEqualTo("near");
            }
        }
    }

    /** Exhausts the NAT source ports, by opening UDP flows until a flow gets no answer. */
    private static void exhaustSourcePorts(OfficeNetwork office, int maxFlows) {
        int served = office.client.in(() -> {
            for (int i = 0; i < maxFlows; i++) {
                try (DatagramSocket socket = new DatagramSocket(10_000 + i)) {
                    socket.connect(new InetSocketAddress(Site.VIP_V4, Site.PORT));
                    socket.setSoTimeout(2000);
                    for (int round = 0; round < 3; round++) {
                        socket.send(new DatagramPacket(new byte[1], 1));
                        socket.receive(new DatagramPacket(new byte[1], 1));
                    }
                } catch (SocketTimeoutException refused) {
                    return i;
                }
            }
            return maxFlows;
        });
        Measurements.report("%,d of 16,384 source ports were allocated before the first refusal", served);
        assertThat(served).isBetween(10_000, 16_384);
    }
}
