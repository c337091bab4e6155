package io.weir.lab;

import static io.weir.lab.EchoConnection.clientHello;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Settings.XdpMode;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests SNI routing with packet loss and unusual TCP peers. Weir's process is killed first, to show that the BPF
 * programs work without it.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class SniFaultCases {

    private static final byte[] HELLO = clientHello("exact.a.test", 3000);

    private final SniSite sni;

    SniFaultCases(SniSite sni) {
        this.sni = sni;
    }

    @BeforeAll
    void killNode() {
        sni.client.setEphemeralPorts(10_000, 10_000);
        sni.site.balancer().ip("neigh flush all");
        sni.switchMode(XdpMode.NATIVE);
        assertThat(sni.weir.attachMode("front")).isEqualTo("native");
        sni.weir.sharedNode().kill();
    }

    @Test
    @Order(7)
    void a_silent_client_is_connected_to_the_default_target_after_the_hello_timeout() throws Exception {
        try (EchoConnection v4 = sni.open(Site.VIP_V4);
                EchoConnection v6 = sni.open(Site.VIP_V6)) {
            for (EchoConnection connection : List.of(v4, v6)) {
                assertThat(connection.readServerName(new byte[0])).isEqualTo("default");
                connection.exchange();
            }
        }
    }

    @Test
    @Order(6)
    void a_lost_syn_to_the_target_is_sent_again() throws Exception {
        assertRoutedDespiteLoss("tcp flags syn");
    }

    @Test
    @Order(3)
    void weir_retransmits_a_client_hello_that_is_lost_on_the_way_to_the_target() throws Exception {
        assertRoutedDespiteLoss("meta length > 100");
    }

    private void assertRoutedDespiteLoss(String nftMatch) throws Exception {
        try (EchoConnection connection = sni.open(Site.VIP_V4)) {
            addDropRule(sni.server, "input", "tcp dport " + SniSite.EXACT_PORT + " " + nftMatch);
            sendHelloStart(connection);
            sendHelloEnd(connection);
            awaitLoss(sni.server);
            assertThat(connection.readServerName(HELLO)).isEqualTo("exact");
        }
    }

    @Test
    @Order(5)
    void a_stale_connection_at_the_target_is_reset_when_the_client_port_is_reused() throws Exception {
        try (EchoConnection connection = EchoConnection.open(sni.client, 20_000, Site.VIP_V4, SniSite.PORT)) {
            connection.sendAndReadName(HELLO);
            addDropRule(sni.client, "output", "tcp sport 20000 tcp flags rst");
            connection.socket().setSoLinger(true, 0);
        }
        awaitLoss(sni.client);
        try (EchoConnection connection = EchoConnection.open(sni.client, 20_000, Site.VIP_V4, SniSite.PORT)) {
            assertThat(connection.sendAndReadName(HELLO)).isEqualTo("exact");
        }
    }

    @Test
    @Order(4)
    void connections_work_if_either_end_lacks_window_scaling_and_sack() throws Exception {
        for (Host host : List.of(sni.client, sni.server)) {
            host.sysctl("net.ipv4.tcp_window_scaling=0", "net.ipv4.tcp_sack=0");
            try (EchoConnection connection = sni.open(Site.VIP_V4)) {
                assertThat(connection.sendAndReadName(HELLO)).isEqualTo("exact");
                connection.exchange(4);
            } finally {
                host.sysctl("net.ipv4.tcp_window_scaling=1", "net.ipv4.tcp_sack=1");
            }
        }
    }

    /**
     * Simulates a target without SACK support by turning on SYN cookies. With SYN cookies, Linux needs the TCP
     * timestamp option to remember SACK. Weir's SYNs lack that option, so the target declines SACK.
     */
    @Test
    @Order(2)
    void sni_routing_stops_offering_sack_to_clients_if_a_target_does_not_support_it() throws Exception {
        sni.server.sysctl("net.ipv4.tcp_syncookies=2");
        try {
            for (boolean isOffered : new boolean[] {true, false}) {
                try (EchoConnection connection = sni.open(Site.VIP_V6)) {
                    assertThat(connection.sendAndReadName(HELLO)).isEqualTo("exact");
                    String socketInfo = sni.client.run(
                            "ss -Htio sport = :" + connection.socket().getLocalPort());
                    assertThat(socketInfo.matches("(?s).*\\ssack\\s.*"))
                            .as(socketInfo)
                            .isEqualTo(isOffered);
                }
            }
        } finally {
            sni.server.sysctl("net.ipv4.tcp_syncookies=1");
        }
    }

    @Test
    @Order(8)
    void a_target_gets_no_segment_larger_than_its_mss() throws Exception {
        sni.server.run("ip -6 route change default via fd80:1::1 advmss 1300");
        try {
            for (int i = 0; i < 2; i++) {
                try (EchoConnection connection = sni.open(Site.VIP_V6)) {
                    assertThat(connection.sendAndReadName(clientHello("exact.a.test", 0)))
                            .isEqualTo("exact");
                    connection.exchange(1);
                    assertThat(sni.client.run(
                                    "ss -Hti sport = :" + connection.socket().getLocalPort()))
                            .as(i == 0 ? "MSS learned from ICMP" : "MSS advertised in the SYN-ACK")
                            .contains(" mss:1300 ");
                    sni.client.run("ip -6 route flush cache");
                }
            }
        } finally {
            sni.server.run("ip -6 route change default via fd80:1::1");
        }
    }

    @Test
    @Order(1)
    void established_and_new_sni_connections_work_during_a_syn_flood() throws Exception {
        sni.site.balancer().route("10.64.0.0/10", Site.CLIENT_V4);
        long answeredBefore = sni.weir.packetCount("syn_answered");
        try (EchoConnection established = sni.open(Site.VIP_V4)) {
            established.sendAndReadName(HELLO);
            CompletableFuture<SynFlood.Result> flood = CompletableFuture.supplyAsync(
                    () -> SynFlood.run(
                            sni.client,
                            sni.site.balancer(),
                            "front",
                            Site.VIP_V4,
                            SniSite.PORT,
                            Duration.ofSeconds(2),
                            false),
                    Thread.ofPlatform()::start);
            int handshakes = 0;
            for (; handshakes == 0 || !flood.isDone(); handshakes++) {
                established.exchange();
                assertThat(sni.respondingServer(Site.VIP_V4, HELLO)).isEqualTo("exact");
            }
            long answered = sni.weir.packetCount("syn_answered") - answeredBefore - handshakes;
            // The test is meaningful only if the flood had more SYNs than the ClientHello table has entries.
            assertThat(answered).as("SYNs of the flood that have arrived").isGreaterThan(10_000);
            Measurements.report(
                    "a flood of %d SYNs, %d answered; all %d concurrent handshakes succeeded",
                    flood.get().syns(), answered, handshakes);
        }
    }

    @Test
    @Order(9)
    void a_restart_with_a_different_table_size_keeps_sni_connections_open() throws Exception {
        try (EchoConnection established = sni.open(Site.VIP_V6)) {
            established.sendAndReadName(HELLO);
            Program node = sni.startNode(":max-connections 150000");
            established.exchange(1);
            assertThat(sni.routeOf(established)).contains("exact.a.test");
            assertThat(sni.respondingServer(Site.VIP_V4, HELLO)).isEqualTo("exact");
            node.stop();
        }
        sni.weir.commandOutput("detach", "--force");
        assertThat(sni.site.balancer().run("ip -br link")).doesNotContain("weir-");
        assertThat(sni.weir.pinPath()).doesNotExist();
    }

    /**
     * Sends all but the last 20 bytes of the ClientHello. {@link #sendHelloEnd} sends the rest. Nagle's algorithm
     * delays those last bytes until the first part is acknowledged.
     */
    private static void sendHelloStart(EchoConnection connection) throws Exception {
        connection.send(Arrays.copyOf(HELLO, HELLO.length - 20));
    }

    private static void sendHelloEnd(EchoConnection connection) throws Exception {
        connection.send(Arrays.copyOfRange(HELLO, HELLO.length - 20, HELLO.length));
    }

    private static void addDropRule(Host host, String hook, String nftMatch) {
        host.run("nft 'table inet loss { chain lose { type filter hook %s priority 0; %s counter drop; }; }'"
                .formatted(hook, nftMatch));
    }

    /** Waits until the host's firewall has dropped a packet, and then removes the drop rule. */
    private static void awaitLoss(Host host) {
        Await.until(
                "a packet is lost", () -> !host.run("nft list table inet loss").contains("packets 0 "));
        host.run("nft delete table inet loss");
    }
}
