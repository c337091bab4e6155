// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static io.weir.failover.Rack.Place.ONE;
import static io.weir.failover.Rack.Place.TWO;
import static io.weir.failover.RoutedCluster.Layout.DIRECT_RETURN;
import static io.weir.failover.RoutedCluster.Layout.ROUTED_SOURCES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.failover.CheckingClient;
import io.weir.failover.Rack;
import io.weir.failover.RoutedCluster;
import io.weir.testing.LabTest;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/** Tests an active-active cluster whose nodes announce their VIPs to a router by BGP, using BIRD. */
@LabTest
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class BgpTest extends BgpNodeFailureCases {

    /** The two-node cluster that the first two tests share. */
    private @Nullable RoutedCluster pair;

    @AfterAll
    void closePair() {
        if (pair != null) {
            pair.close();
            pair = null;
        }
    }

    /**
     * The test opens full NAT connections. It puts one node on standby, brings it back, and then powers off the other
     * node.
     */
    @Test
    @Order(1)
    void connections_survive_a_node_failure_if_NAT_source_addresses_are_announced_by_bgp() throws Exception {
        RoutedCluster cluster = startCluster(ROUTED_SOURCES, 2, ONE, TWO);
        pair = cluster;
        try (CheckingClient client = openConnections(cluster, CONNECTIONS, ONE, TWO)) {
            assertThat(serverSockets(cluster)).contains("10.9.0.1", "10.9.0.2", "2001:db8:9::1", "2001:db8:9::2");
            awaitStatus(
                    cluster,
                    "10.9.0.1/32 +yes",
                    "2001:db8:9::/64 +yes",
                    "router1 +192.0.2.1 +established +1",
                    "router3 +10.0.0.254 +established +2");
            assertThat(cluster.api(ONE, "GET", "explain?client=192.0.2.200&vip=%s:%d".formatted(Rack.VIP, Rack.PORT)))
                    .contains("10.9.0.1 lies in :source-networks");

            assertThat(enterStandby(cluster, ONE)).contains("the VIPs have left it\"");
            cluster.awaitRoutes(TWO);
            assertAllSurvive(client, CONNECTIONS);
            cluster.api(ONE, "DELETE", "standby");
            cluster.awaitRoutes(ONE, TWO);
            assertAllSurvive(client, CONNECTIONS);

            cluster.awaitSync(ONE, TWO);
            cluster.powerOff(TWO);
            cluster.awaitRoutes(ONE);
            assertAllSurvive(client, CONNECTIONS);
            try (Program trace = Program.of("weir trace", cluster.trace(ONE))) {
                trace.awaitLine(line -> line.contains("tracing"));
                assertTracesReplies(trace, "10.9.0.2", Rack.VIP);
                assertTracesReplies(trace, "[2001:db8:9::2]", "[" + Rack.VIP6 + "]");
            }

            cluster.rack().reconnect(TWO);
            cluster.start(TWO);
            cluster.awaitRoutes(ONE, TWO);
            assertAllSurvive(client, CONNECTIONS);
            client.release();
        } catch (RuntimeException | AssertionError failed) {
            closePair(); // do not let the next test reuse the nodes of a failed test
            throw failed;
        }
    }

    /**
     * Waits until {@code weir status} on the first node contains all the patterns. The node polls BIRD, so its status
     * can lag behind the router's routes.
     */
    private static void awaitStatus(RoutedCluster cluster, String... patterns) {
        Await.present(
                () -> "the status contains " + String.join(", ", patterns) + ":\n" + cluster.weir(ONE, "status"),
                Await.DEFAULT_TIMEOUT,
                () -> Optional.of(cluster.weir(ONE, "status")).filter(status -> containsAll(status, patterns)));
    }

    private static boolean containsAll(String text, String... patterns) {
        return Stream.of(patterns)
                .allMatch(pattern -> Pattern.compile(pattern).matcher(text).find());
    }

    /**
     * Waits until {@code weir trace} prints a reply that is addressed to the NAT address {@code source}. Asserts that
     * Weir forwarded the reply with {@code vip} as the sender.
     */
    private static void assertTracesReplies(Program trace, String source, String vip) {
        String destination = " > " + source + ":";
        assertThat(trace.awaitLine(line -> line.contains(destination)))
                .containsSubsequence(" web", destination, " => " + vip + ":" + Rack.PORT + " > ", " forwarded");
    }

    /** Returns a two-node cluster in direct server return mode. Reuses the cluster of an earlier test if possible. */
    private RoutedCluster pairInDirectReturn() throws Exception {
        RoutedCluster cluster = pair;
        if (cluster == null) {
            return startCluster(DIRECT_RETURN, 2, ONE, TWO);
        }
        cluster.changeLayout(DIRECT_RETURN);
        Await.until(
                "the reload withdraws the source prefixes",
                () -> Stream.of(ONE, TWO)
                        .noneMatch(place -> cluster.rack()
                                .in(place.role(), "ip route show table 179")
                                .contains("10.9.0.")));
        cluster.awaitRoutes(ONE, TWO);
        pair = null;
        return cluster;
    }

    /**
     * Also checks that killing the Weir process does not withdraw the routes. They are still valid, because the BPF
     * data path keeps forwarding without the process.
     */
    @Test
    @Order(2)
    void a_node_withdraws_bgp_routes_when_on_standby_or_without_healthy_targets() throws Exception {
        try (RoutedCluster cluster = pairInDirectReturn();
                CheckingClient client = openConnections(cluster, CONNECTIONS, ONE, TWO)) {
            awaitStatus(
                    cluster,
                    "192.0.2.10 +yes",
                    "router1 +192.0.2.1 +established +1",
                    "router2 +2001:db8::1 +established +1");
            assertThat(cluster.metrics(ONE))
                    .contains(
                            "lb_vip_announced{vip=\"192.0.2.10\"} 1",
                            "lb_bgp_session_up{session=\"router1\",neighbor=\"192.0.2.1\"} 1");

            cluster.kill(ONE);
            assertThatThrownBy(() -> cluster.detach(ONE, false))
                    .hasMessageContaining("this host announces VIPs by BGP");
            cluster.awaitRoutes(ONE, TWO);
            cluster.editConfig(ONE, text -> text.replace(":name \"web\"", ":name \"web\" :announce :when-healthy"));
            cluster.start(ONE);
            cluster.awaitSync(ONE, TWO);

            assertThat(enterStandby(cluster, TWO)).contains("the VIPs have left");
            assertThat(cluster.weir(TWO, "standby")).contains("the VIPs have left");
            cluster.awaitRoutes(ONE);
            cluster.powerOff(TWO);
            cluster.rack().reconnect(TWO);
            cluster.start(TWO);
            assertThatThrownBy(() -> cluster.weir(ONE, "standby"))
                    .hasMessageContaining("no other node can take the VIPs");
            Await.until(
                    "lb-2 has published its first BGP status",
                    () -> cluster.metrics(TWO).stream().anyMatch(line -> line.startsWith("lb_vip_announced{")));
            assertThat(cluster.metrics(TWO)).contains("lb_vip_announced{vip=\"192.0.2.10\"} 0");
            Await.until("lb-2 reports standby", () -> cluster.metrics(TWO).contains("lb_outages{kind=\"standby\"} 1"));
            assertThat(cluster.metrics(TWO)).contains("lb_vip_announced{vip=\"192.0.2.10\"} 0");
            cluster.awaitRoutes(ONE);
            assertThat(cluster.api(TWO, "DELETE", "standby")).contains("\"success\":true");
            cluster.awaitRoutes(ONE, TWO);

            cluster.rack().in(ONE.role(), "ip route add unreachable 10.0.0.0/30");
            Await.until(
                    "the VIP without a healthy target is withdrawn",
                    () -> !cluster.rack()
                            .in(Rack.ROUTER, "ip route show " + Rack.VIP)
                            .contains(".251"));
            awaitStatus(cluster, "192.0.2.10 +no +web has no healthy target", "2001:db8::10 +yes");
            cluster.stopBird(ONE);
            cluster.awaitRoutes(TWO);
            Await.until(
                    "lb-1 has noticed that BIRD is stopped",
                    () -> cluster.metrics(ONE).stream().noneMatch(line -> line.startsWith("lb_bgp_session_up{")));
            assertThat(cluster.api(TWO, "POST", "standby")).contains("no other node can take the VIPs");
            assertThatThrownBy(() -> cluster.doctor(ONE)).hasMessageContaining("BIRD does not answer");
            assertAllSurvive(client, CONNECTIONS);
        }
    }

    @Test
    @Tag("slow")
    void dsr_connections_survive_a_planned_failover_to_a_peer_with_different_targets() throws Exception {
        try (RoutedCluster cluster = startCluster(DIRECT_RETURN, 2, ONE);
                CheckingClient client = CheckingClient.start(cluster.rack())) {
            client.hold(CONNECTIONS);
            client.startMeasurement();
            cluster.editConfig(TWO, text -> text.replace("\"10.0.0.2\"", "\"10.0.0.3\""));
            cluster.start(TWO);
            cluster.awaitRoutes(ONE, TWO);

            Await.until(
                    "the peer can take all connections",
                    () -> cluster.api(ONE, "POST", "standby").contains("the VIPs have left it"));
            cluster.awaitRoutes(TWO);
            assertAllSurvive(client, CONNECTIONS);
        }
    }

    @Test
    @Tag("slow")
    void the_standby_command_fails_until_all_connections_are_replicated_to_the_peer() throws Exception {
        try (RoutedCluster cluster = new RoutedCluster(PREFIX, 2, DIRECT_RETURN)) {
            // Shorten the idle timeout. In direct server return, a closed connection stays in the flow table until that
            // timeout expires.
            cluster.editConfig(ONE, text -> text.replace(":name \"web\"", ":name \"web\" :connection-timeout-sec 5"));
            cluster.editConfig(TWO, text -> text.replace(":name \"web\"", ":name \"other\""));
            cluster.start(ONE);
            cluster.awaitRoutes(ONE);
            try (CheckingClient client = CheckingClient.start(cluster.rack())) {
                client.hold(CONNECTIONS);
                cluster.start(TWO);
                cluster.awaitRoutes(ONE, TWO);

                // While lb-2 is starting, the standby command may fail with a different error, so retry.
                Await.until(
                        "standby is refused because of the missing connections",
                        Duration.ofMinutes(1),
                        () -> assertThatThrownBy(() -> cluster.weir(ONE, "standby"))
                                .actual()
                                .getMessage()
                                .contains("lb-2 lacks some of this node's connections"));
            }
            Await.until(
                    "the closed connections no longer block standby",
                    Duration.ofMinutes(1),
                    () -> cluster.api(ONE, "POST", "standby").contains("the VIPs have left it"));
        }
    }
}
