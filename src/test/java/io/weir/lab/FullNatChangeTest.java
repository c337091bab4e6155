// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.lab.Conversation.Seen;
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

    private static String proxies(String keys) {
        return Office.proxies(Site.PORT, Office.NEAR, Site.SERVER_PORT, keys);
    }

    /** Opens TCP and UDP flows over IPv4 and IPv6, and records the source address that the server sees. */
    private static void open(Host from, Map<Conversation, Seen> all, Office.At source) throws IOException {
        for (String vip : Office.VIP.both()) {
            for (Conversation one :
                    List.of(Conversation.tcp(from, vip, Site.PORT), Conversation.udp(from, vip, Site.PORT))) {
                all.put(from.lab().closes(one), one.seen());
                assertThat(all.get(one).address()).isEqualTo(source.like(vip));
            }
        }
    }

    private static void assertUnchanged(Map<Conversation, Seen> all) throws IOException {
        for (Conversation one : all.keySet()) {
            assertThat(one.seen()).isEqualTo(all.get(one));
        }
    }

    @Test
    @Tag("slow")
    void full_nat_supports_port_ranges_source_routes_draining_and_rate_limits() throws IOException {
        try (Office office = new Office(XdpMode.TC)) {
            List.of(office.near, office.far, office.container).forEach(host -> Backend.start(host, host.role(), 8085));
            office.run("""
                    {:name "range" :mode :full-nat :listen {:interfaces ["eth0"] :address "192.0.2.80" :port "8080-8089"}
                     :default-target [{:ip "192.0.2.21" :weight 50} {:ip "10.80.1.2" :weight 50}]
                     :source-routes [{:source "192.0.2.11/32" :target {:ip "172.17.0.2"}}]}
                    """, ":admin-api {:enabled true} :rate-limits {:per-source {:requests-per-sec 1 :burst 41}}");
            Callable<Conversation> connect =
                    () -> office.lab.closes(Conversation.tcp(office.client, Site.VIP_V4, 8085));
            Map<Conversation, Seen> all = new HashMap<>();
            for (Conversation one : Crowd.repeat(30, connect)) {
                all.put(one, one.seen());
            }
            assertThat(all.values()).extracting(Seen::server).containsOnly("near", "far");
            try (Conversation routed = Conversation.tcp(office.neighbour, Site.VIP_V4, 8085)) {
                assertThat(routed.seen().server()).isEqualTo("container");
            }

            office.weir
                    .start(
                            List.of(),
                            "drain",
                            "192.0.2.21:any",
                            "-c",
                            office.lab.file("weir.edn").toString())
                    .finish();
            for (Conversation one : Crowd.repeat(10, connect)) {
                assertThat(one.seen().server()).isEqualTo("far");
            }
            assertUnchanged(all);

            office.client.run("for i in $(seq 100); do echo | socat -u - UDP:192.0.2.80:8085; done");
            assertThat(office.weir.verdict("source_limited")).isPositive();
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
                + Office.proxies(TO_CONTAINER, Office.CONTAINER, Site.SERVER_PORT, ":mode :full-nat");

        private Office office;
        private Program node;

        @BeforeAll
        void prepare() {
            office = new Office(XdpMode.TC);
            List.of(office.near, office.container).forEach(host -> Backend.start(host, host.role(), Site.SERVER_PORT));
        }

        @AfterAll
        void close() {
            office.close();
        }

        @Test
        @Order(1)
        void connections_keep_their_source_address_across_reconfiguration_and_restarts() throws IOException {
            Map<Conversation, Seen> all = new HashMap<>();
            office.near.route(Office.CLIENT.v4(), Office.BALANCER.v4());
            office.near.route(Office.CLIENT.v6(), Office.BALANCER.v6());
            office.balancer.forward();
            try {
                node = office.run(proxies(""), "");
                open(office.client, all, Office.CLIENT);

                reload(proxies(":mode :full-nat :source-addresses [\"192.0.2.81\" \"2001:db8::81\"]"), "");
                open(office.client, all, Office.SPARE);
                assertUnchanged(all);

                reload(proxies(":hairpin true"), "");
                open(office.client, all, Office.CLIENT);
                open(office.neighbour, all, Office.VIP);
                open(office.near, all, Office.VIP);
                assertUnchanged(all);

                node.kill();
                open(office.neighbour, all, Office.VIP);
                assertUnchanged(all);

                node = office.run(proxies(""), LARGER_TABLE);
                open(office.client, all, Office.CLIENT);
                assertUnchanged(all);
            } finally {
                all.keySet().forEach(Conversation::close);
                office.near.ip("route del " + Office.CLIENT.v4(), "route del " + Office.CLIENT.v6());
                office.balancer.sysctl("net.ipv4.ip_forward=0", "net.ipv6.conf.all.forwarding=0");
            }
        }

        @Test
        @Order(2)
        void udp_flows_switch_to_the_new_source_address_when_the_old_address_is_replaced() throws IOException {
            serveFullNat();
            try (Conversation udp = Conversation.udp(office.client, Site.VIP_V4, TO_CONTAINER)) {
                udp.seen();
                assertThat(udp.seen().address()).isEqualTo("172.17.0.1");

                office.balancer.sysctl("net.ipv4.conf.container.promote_secondaries=1");
                office.balancer.ip(
                        "address add 172.17.0.9/24 dev container", "address del 172.17.0.1/24 dev container");
                Await.until(
                        "the target sees the new address",
                        () -> office.client.in(udp::seen).address().equals("172.17.0.9"));
            }
        }

        /** This test checks the client's TCP timeout counter, so it uses a client host that no other test uses. */
        @Test
        @Order(3)
        void a_connection_is_reset_immediately_if_the_data_path_has_lost_its_flow() throws IOException {
            serveFullNat();
            try (Conversation open = Conversation.tcp(office.far, Site.VIP_V4, Site.PORT)) {
                open.seen();
                node.stop();
                office.weir.directly(pinned -> pinned.detach(false));
                startWithAllPortsEphemeral();

                assertThatThrownBy(open::seen).hasMessage("Connection reset");
                assertThat(SniSite.counted(office.far, "TcpExtTCPTimeouts")).isZero();
            }
        }

        @Test
        @Order(4)
        void full_nat_reserves_the_upper_half_of_the_ports_if_all_ports_are_ephemeral() throws IOException {
            if (node == null || !node.isAlive()) {
                startWithAllPortsEphemeral();
            }

            assertThat(reserved()).isEqualTo("2000,32768-65535");
            try (Conversation open = Conversation.tcp(office.client, Site.VIP_V4, Site.PORT)) {
                assertThat(open.seen().client().getPort()).isGreaterThanOrEqualTo(32_768);
            }
            office.balancer.sysctl("net.ipv4.ip_local_port_range=32768 60999");
            office.balancer.ip("address add 192.0.2.2/32 dev eth0");
            Await.until("the port reservation is released", () -> reserved().equals("2000"));
            office.balancer.sysctl("net.ipv4.ip_local_port_range=1024 65535");
            office.balancer.ip("address del 192.0.2.2/32 dev eth0");
            Await.until("the ports are reserved again", () -> !reserved().equals("2000"));
            node.stop();
            office.weir.detach();
            assertThat(reserved()).isEqualTo("2000");
            assertThat(office.balancer.run("ip -o link")).doesNotContain("weir-");
        }

        private void serveFullNat() {
            if (node == null) {
                node = office.run(FULL_NAT, LARGER_TABLE);
            } else {
                reload(FULL_NAT, LARGER_TABLE);
            }
        }

        private void startWithAllPortsEphemeral() {
            office.balancer.sysctl("net.ipv4.ip_local_port_range=1024 65535", "net.ipv4.ip_local_reserved_ports=2000");
            node = office.run(FULL_NAT, "");
        }

        private void reload(String proxies, String settings) {
            office.weir.reconfigure(office.configuration(proxies, settings));
        }

        private String reserved() {
            return office.balancer
                    .run("sysctl -n net.ipv4.ip_local_reserved_ports")
                    .strip();
        }
    }

    @Test
    @Tag("slow")
    void a_shortage_of_source_ports_is_logged_and_adding_an_address_fixes_it() throws IOException {
        try (Office office = new Office(XdpMode.TC)) {
            Backend.start(office.near, "near", Site.SERVER_PORT);
            office.balancer.run("sysctl -qw net.ipv4.ip_local_port_range='1024 49151'");
            Program node = office.run(proxies(":mode :full-nat"), ":admin-api {:enabled true}");
            fillPorts(office, 20_000);

            assertThat(node.await(line -> line.contains("lack of source ports")))
                    .contains("add an address to :source-addresses; each gives a target 16384 ports");
            assertThat(office.weir.verdict("no_source_port")).isPositive();
            assertThat(office.weir.start(List.of(), "status").finish())
                    .anyMatch(line -> line.matches(".* no_port +[1-9].*"));

            String two = ":mode :full-nat :source-addresses [\"192.0.2.80\" \"192.0.2.81\" \"2001:db8::80\"]";
            assertThat(office.weir
                            .reload(office.configuration(proxies(two), ":admin-api {:enabled true}"))
                            .status())
                    .isZero();
            try (Conversation open = Conversation.udp(office.neighbour, Site.VIP_V4, Site.PORT)) {
                assertThat(open.seen().server()).isEqualTo("near");
            }
        }
    }

    /** Exhausts the NAT source ports, by opening UDP flows until a flow gets no answer. */
    private static void fillPorts(Office office, int most) {
        int served = office.client.in(() -> {
            for (int i = 0; i < most; i++) {
                try (DatagramSocket socket = new DatagramSocket(10_000 + i)) {
                    socket.connect(new InetSocketAddress(Site.VIP_V4, Site.PORT));
                    socket.setSoTimeout(2000);
                    for (int turn = 0; turn < 3; turn++) {
                        socket.send(new DatagramPacket(new byte[1], 1));
                        socket.receive(new DatagramPacket(new byte[1], 1));
                    }
                } catch (SocketTimeoutException refused) {
                    return i;
                }
            }
            return most;
        });
        Proof.say("%,d of 16,384 source ports were allocated before the first refusal", served);
        assertThat(served).isBetween(10_000, 16_384);
    }
}
