// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static io.weir.failover.Rack.Place.FOUR;
import static io.weir.failover.Rack.Place.ONE;
import static io.weir.failover.Rack.Place.THREE;
import static io.weir.failover.Rack.Place.TWO;
import static io.weir.failover.RoutedCluster.Layout.DIRECT_RETURN;
import static io.weir.failover.RoutedCluster.Layout.HOST_SOURCES;
import static io.weir.failover.RoutedCluster.Layout.ROUTED_SOURCES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.weir.failover.CheckingClient;
import io.weir.failover.Outcome;
import io.weir.failover.Rack;
import io.weir.failover.Rack.Place;
import io.weir.failover.RoutedCluster;
import io.weir.failover.RoutedCluster.Layout;
import io.weir.testing.LabTest;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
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
class BgpTest {

    private static final String PREFIX = "weirbgp";
    private static final int CONNECTIONS = 200;
    private static final Duration WATCH = Duration.ofMillis(500);

    /** The two-node cluster that the first two tests share. */
    private @Nullable RoutedCluster pair;

    @AfterAll
    void closePair() {
        if (pair != null) {
            pair.close();
            pair = null;
        }
    }

    /** The connections use full NAT. One node goes on standby and returns, and then the other node loses power. */
    @Test
    @Order(1)
    void connections_survive_a_node_failure_if_NAT_source_addresses_are_announced_by_bgp() throws Exception {
        RoutedCluster cluster = started(ROUTED_SOURCES, 2, ONE, TWO);
        pair = cluster;
        try (CheckingClient client = holding(cluster, CONNECTIONS, ONE, TWO)) {
            assertThat(serverSockets(cluster)).contains("10.9.0.1", "10.9.0.2", "2001:db8:9::1", "2001:db8:9::2");
            assertThat(cluster.weir(ONE, "status"))
                    .containsPattern("10.9.0.1/32 +yes")
                    .containsPattern("2001:db8:9::/64 +yes")
                    .containsPattern("router1 +192.0.2.1 +established +1")
                    .containsPattern("router3 +10.0.0.254 +established +2");
            assertThat(cluster.api(ONE, "GET", "explain?client=192.0.2.200&vip=%s:%d".formatted(Rack.VIP, Rack.PORT)))
                    .contains("10.9.0.1 lies in :source-networks");

            assertThat(enterStandby(cluster, ONE)).contains("the VIPs have left it\"");
            cluster.awaitRoutes(TWO);
            allLive(client, CONNECTIONS);
            cluster.api(ONE, "DELETE", "standby");
            cluster.awaitRoutes(ONE, TWO);
            allLive(client, CONNECTIONS);

            cluster.awaitSync(ONE, TWO);
            cluster.powerOff(TWO);
            cluster.awaitRoutes(ONE);
            allLive(client, CONNECTIONS);
            try (Program trace = Program.of("weir trace", cluster.trace(ONE))) {
                trace.await(line -> line.contains("tracing"));
                assertTracesReplies(trace, "10.9.0.2", Rack.VIP);
                assertTracesReplies(trace, "[2001:db8:9::2]", "[" + Rack.VIP6 + "]");
            }

            cluster.rack().reconnect(TWO);
            cluster.start(TWO);
            cluster.awaitRoutes(ONE, TWO);
            allLive(client, CONNECTIONS);
            client.release();
        } catch (RuntimeException | AssertionError failed) {
            closePair(); // do not let the next test reuse the nodes of a failed test
            throw failed;
        }
    }

    /**
     * Waits until {@code weir trace} prints a reply that is addressed to the NAT address {@code source}. Asserts that
     * Weir forwarded the reply with {@code vip} as the sender.
     */
    private static void assertTracesReplies(Program trace, String source, String vip) {
        String to = " > " + source + ":";
        assertThat(trace.await(line -> line.contains(to)))
                .containsSubsequence(" web", to, " => " + vip + ":" + Rack.PORT + " > ", " forwarded");
    }

    /** Returns a two-node cluster in direct server return mode. Reuses the cluster of an earlier test if possible. */
    private RoutedCluster pairInDirectReturn() throws Exception {
        RoutedCluster cluster = pair;
        if (cluster == null) {
            return started(DIRECT_RETURN, 2, ONE, TWO);
        }
        cluster.change(DIRECT_RETURN);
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

    /** This test also checks that BGP routes stay announced when the Weir process is killed. */
    @Test
    @Order(2)
    void a_node_withdraws_bgp_routes_when_on_standby_or_without_healthy_targets() throws Exception {
        try (RoutedCluster cluster = pairInDirectReturn();
                CheckingClient client = holding(cluster, CONNECTIONS, ONE, TWO)) {
            assertThat(cluster.weir(ONE, "status"))
                    .containsPattern("192.0.2.10 +yes")
                    .containsPattern("router2 +2001:db8::1 +established +1");
            assertThat(cluster.metrics(ONE))
                    .contains(
                            "lb_vip_announced{vip=\"192.0.2.10\"} 1",
                            "lb_bgp_session_up{session=\"router1\",neighbor=\"192.0.2.1\"} 1");

            cluster.kill(ONE);
            assertThatThrownBy(() -> cluster.detach(ONE, false))
                    .hasMessageContaining("this host announces VIPs by BGP");
            cluster.awaitRoutes(ONE, TWO);
            cluster.edit(ONE, text -> text.replace(":name \"web\"", ":name \"web\" :announce :when-healthy"));
            cluster.start(ONE);
            cluster.awaitSync(ONE, TWO);

            enterStandby(cluster, TWO);
            assertThat(cluster.weir(TWO, "standby")).contains("the VIPs have left");
            cluster.awaitRoutes(ONE);
            cluster.powerOff(TWO);
            cluster.rack().reconnect(TWO);
            cluster.start(TWO);
            assertThatThrownBy(() -> cluster.weir(ONE, "standby"))
                    .hasMessageContaining("no other node can take the VIPs");
            assertThat(cluster.metrics(TWO))
                    .contains("lb_outages{kind=\"standby\"} 1", "lb_vip_announced{vip=\"192.0.2.10\"} 0");
            cluster.awaitRoutes(ONE);
            assertThat(cluster.api(TWO, "DELETE", "standby")).contains("\"success\":true");
            cluster.awaitRoutes(ONE, TWO);

            cluster.rack().in(ONE.role(), "ip route add unreachable 10.0.0.0/30");
            Await.until(
                    "the VIP without a healthy target is withdrawn",
                    () -> !cluster.rack()
                            .in(Rack.ROUTER, "ip route show " + Rack.VIP)
                            .contains(".251"));
            assertThat(cluster.weir(ONE, "status"))
                    .containsPattern("192.0.2.10 +no +web has no healthy target")
                    .containsPattern("2001:db8::10 +yes");
            cluster.stopBird(ONE);
            cluster.awaitRoutes(TWO);
            assertThat(cluster.api(TWO, "POST", "standby")).contains("no other node can take the VIPs");
            assertThatThrownBy(() -> cluster.doctor(ONE)).hasMessageContaining("BIRD does not answer");
            allLive(client, CONNECTIONS);
        }
    }

    @Test
    @Tag("slow")
    void a_joining_node_gets_no_traffic_until_it_has_received_the_flows_of_a_dead_peer() throws Exception {
        try (RoutedCluster cluster = started(DIRECT_RETURN, 3, ONE, TWO);
                CheckingClient client = holding(cluster, CONNECTIONS, ONE, TWO)) {
            drain(cluster, TWO);
            cluster.rack().cut(ONE);
            cluster.start(THREE);
            cluster.awaitRoutes(TWO, THREE);
            allLive(client, CONNECTIONS);
        }
    }

    @Test
    @Tag("slow")
    void all_10000_connections_survive_node_failures_joins_upgrades_and_a_drain() throws Exception {
        try (RoutedCluster cluster = started(DIRECT_RETURN, 4, ONE, TWO, THREE);
                AutoCloseable _ = () -> System.out.println(cluster.diagnosis());
                CheckingClient client = holding(cluster, 10_000, ONE, TWO, THREE)) {
            // Simulate an upgrade by resizing the flow table, which also makes the node copy its flows.
            cluster.edit(
                    TWO,
                    text -> text.replace(":health-check-enabled", ":max-connections 150000 :health-check-enabled"));
            together(
                    () -> cluster.powerOff(ONE),
                    () -> cluster.start(FOUR),
                    () -> {
                        cluster.stop(TWO);
                        cluster.start(TWO);
                    },
                    () -> drain(cluster, THREE));
            cluster.awaitRoutes(TWO, THREE, FOUR);
            Outcome outcome = allLive(client, 10_000);
            Proof.say(
                    "one node died, a fourth joined, one was upgraded, a target drained: %,d of %,d connections live",
                    outcome.survivors(), outcome.total());
        }
    }

    @Test
    @Tag("slow")
    void all_10000_full_NAT_connections_survive_when_one_of_four_nodes_dies_and_returns() throws Exception {
        try (RoutedCluster cluster = started(ROUTED_SOURCES, 4, ONE);
                AutoCloseable _ = () -> System.out.println(cluster.diagnosis());
                CheckingClient client = CheckingClient.start(cluster.rack())) {
            // Start the nodes one at a time. Loading their BPF programs in parallel can exceed the start timeout.
            Stream.of(TWO, THREE, FOUR).forEach(cluster::start);
            cluster.awaitRoutes(ONE, TWO, THREE, FOUR);
            client.hold(10_000);
            cluster.awaitSync(ONE, TWO, THREE, FOUR);
            client.mark();
            long ofTwo = serverSockets(cluster)
                    .lines()
                    .filter(line -> line.matches(".*(10.9.0.2|2001:db8:9::2)]?:\\d+ *"))
                    .count();
            assertThat(ofTwo).isPositive();

            cluster.powerOff(TWO);
            cluster.awaitRoutes(ONE, THREE, FOUR);
            Outcome outcome = allLive(client, 10_000);
            cluster.rack().reconnect(TWO);
            cluster.start(TWO);
            cluster.awaitRoutes(ONE, TWO, THREE, FOUR);
            allLive(client, 10_000);
            Proof.say(
                    "full NAT, four nodes: %,d of %,d connections survive the death and return of a node that began %,d",
                    outcome.survivors(), outcome.total(), ofTwo);
        }
    }

    /**
     * Each node uses its own address as the NAT source. Before the failure, one node joins and another goes on standby.
     * Neither step may break a connection.
     */
    @Test
    @Tag("slow")
    void a_node_failure_breaks_only_the_connections_that_use_its_NAT_source_address() throws Exception {
        try (RoutedCluster cluster = started(HOST_SOURCES, 3, ONE, TWO);
                CheckingClient client = holding(cluster, CONNECTIONS, ONE, TWO)) {
            long ofOne = serverSockets(cluster)
                    .lines()
                    .filter(line -> line.matches(".*[.:]251]?:\\d+ *"))
                    .count();
            cluster.start(THREE);
            cluster.awaitRoutes(ONE, TWO, THREE);
            allLive(client, CONNECTIONS);
            assertThat(enterStandby(cluster, ONE)).contains("the VIPs have left it\"");
            cluster.awaitRoutes(TWO, THREE);
            allLive(client, CONNECTIONS);

            cluster.powerOff(ONE);
            client.mark();
            Outcome outcome = client.survey(WATCH, Duration.ofSeconds(5));
            assertThat(outcome.survivors())
                    .isBetween(1L, CONNECTIONS - 1L)
                    // Expect to lose only the connections that use the dead node's NAT source address. Allow a small
                    // error, because ofOne may also count health check connections.
                    .isCloseTo(CONNECTIONS - ofOne, within(4L));
            Proof.say(
                    "full NAT: all live through a join and a standby; %d of %d outlive a node that began %d",
                    outcome.survivors(), outcome.total(), ofOne);
        }
    }

    @Test
    @Tag("slow")
    void dsr_connections_survive_a_planned_failover_to_a_peer_with_different_targets() throws Exception {
        try (RoutedCluster cluster = started(DIRECT_RETURN, 2, ONE);
                CheckingClient client = CheckingClient.start(cluster.rack())) {
            client.hold(CONNECTIONS);
            client.mark();
            cluster.edit(TWO, text -> text.replace("\"10.0.0.2\"", "\"10.0.0.3\""));
            cluster.start(TWO);
            cluster.awaitRoutes(ONE, TWO);

            Await.until(
                    "the peer can take all connections",
                    () -> cluster.api(ONE, "POST", "standby").contains("the VIPs have left it"));
            cluster.awaitRoutes(TWO);
            allLive(client, CONNECTIONS);
        }
    }

    @Test
    @Tag("slow")
    void standby_is_refused_while_the_peer_lacks_some_of_this_nodes_connections() throws Exception {
        try (RoutedCluster cluster = new RoutedCluster(PREFIX, 2, DIRECT_RETURN)) {
            // Shorten the idle timeout. In direct server return, a closed connection stays in the flow table until that
            // timeout expires.
            cluster.edit(ONE, text -> text.replace(":name \"web\"", ":name \"web\" :connection-timeout-sec 5"));
            cluster.edit(TWO, text -> text.replace(":name \"web\"", ":name \"other\""));
            cluster.start(ONE);
            cluster.awaitRoutes(ONE);
            try (CheckingClient client = CheckingClient.start(cluster.rack())) {
                client.hold(CONNECTIONS);
                cluster.start(TWO);
                cluster.awaitRoutes(ONE, TWO);

                // lb-2 may not be ready yet, although the router has its route. Standby then fails with a different
                // error, so retry until the expected error appears.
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

    /**
     * Requests standby, and returns the answer. Retries if the node answers that no peer is ready. A peer may still be
     * unready for a moment after the router has learned its BGP route.
     */
    private static String enterStandby(RoutedCluster cluster, Place at) {
        AtomicReference<String> answer = new AtomicReference<>();
        Await.until("a peer is ready", () -> {
            answer.set(cluster.api(at, "POST", "standby"));
            return !answer.get().contains("no other node can take the VIPs");
        });
        return answer.get();
    }

    /** Lists the established connections of both servers. */
    private static String serverSockets(RoutedCluster cluster) {
        return cluster.rack().in(Rack.BACKEND, "ss -Htn state established")
                + "\n"
                + cluster.rack().in(Rack.SECOND_BACKEND, "ss -Htn state established");
    }

    /**
     * Drains one of the two servers, to make lost flow records visible. If a node loses the record of a connection to
     * this server, it sends the next packet to the other server, and the connection breaks.
     */
    private static void drain(RoutedCluster cluster, Place at) {
        Stream.of("10.0.0.1:443", "[2001:db8:1::1]:443")
                .forEach(target -> cluster.weir(at, "drain", target, "--timeout", "600"));
    }

    private static RoutedCluster started(Layout layout, int hosts, Place... first) throws Exception {
        RoutedCluster cluster = new RoutedCluster(PREFIX, hosts, layout);
        try {
            together(Stream.of(first)
                    .<Runnable>map(place -> () -> cluster.start(place))
                    .toArray(Runnable[]::new));
            cluster.awaitRoutes(first);
            return cluster;
        } catch (RuntimeException failed) {
            cluster.close();
            throw failed;
        }
    }

    private static CheckingClient holding(RoutedCluster cluster, int connections, Place... nodes) {
        CheckingClient client = CheckingClient.start(cluster.rack());
        client.hold(connections);
        cluster.awaitSync(nodes);
        client.mark();
        return client;
    }

    private static void together(Runnable... works) {
        Stream.of(works)
                .map(work -> CompletableFuture.runAsync(work, Thread.ofPlatform()::start))
                .toList()
                .forEach(CompletableFuture::join);
    }

    private static Outcome allLive(CheckingClient client, int connections) {
        Outcome outcome = client.survey(WATCH, Await.LONG);
        assertThat(outcome.failures()).isEmpty();
        assertThat(outcome.survivors()).isEqualTo(connections);
        client.mark();
        return outcome;
    }
}
