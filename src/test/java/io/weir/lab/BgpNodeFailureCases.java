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
import static org.assertj.core.api.Assertions.within;

import io.weir.failover.CheckingClient;
import io.weir.failover.Outcome;
import io.weir.failover.Rack.Place;
import io.weir.failover.RoutedCluster;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests node failures in BGP clusters of three or four nodes. These tests use the same network namespace names as
 * {@link BgpTest}. To avoid a name clash, they run as part of that class instead of in parallel with it.
 */
abstract class BgpNodeFailureCases extends BgpFixture {

    @Test
    @Tag("slow")
    void connections_survive_when_a_new_node_replaces_a_dead_one() throws Exception {
        try (RoutedCluster cluster = startCluster(DIRECT_RETURN, 3, ONE, TWO);
                CheckingClient client = openConnections(cluster, CONNECTIONS, ONE, TWO)) {
            drain(cluster, TWO);
            cluster.rack().disconnect(ONE);
            cluster.start(THREE);
            cluster.awaitRoutes(TWO, THREE);
            assertAllSurvive(client, CONNECTIONS);
        }
    }

    @Test
    @Tag("slow")
    void no_connection_breaks_while_nodes_fail_join_and_restart() throws Exception {
        try (RoutedCluster cluster = startCluster(DIRECT_RETURN, 4, ONE, TWO, THREE);
                AutoCloseable _ = () -> System.out.println(cluster.diagnosis());
                CheckingClient client = openConnections(cluster, 10_000, ONE, TWO, THREE)) {
            // An upgrade can make a node copy its flows to a new table. Force such a copy by changing the table's size.
            cluster.editConfig(
                    TWO,
                    text -> text.replace(":health-check-enabled", ":max-connections 150000 :health-check-enabled"));
            runInParallel(
                    () -> cluster.powerOff(ONE),
                    () -> cluster.start(FOUR),
                    () -> {
                        cluster.stop(TWO);
                        cluster.start(TWO);
                    },
                    () -> drain(cluster, THREE));
            cluster.awaitRoutes(TWO, THREE, FOUR);
            Outcome outcome = assertAllSurvive(client, 10_000);
            Measurements.report(
                    "one node died, a fourth joined, one was upgraded, a target drained: %,d of %,d connections survive",
                    outcome.survivors(), outcome.total());
        }
    }

    @Test
    @Tag("slow")
    void all_10000_full_NAT_connections_survive_when_one_of_four_nodes_dies_and_returns() throws Exception {
        try (RoutedCluster cluster = startCluster(ROUTED_SOURCES, 4, ONE);
                AutoCloseable _ = () -> System.out.println(cluster.diagnosis());
                CheckingClient client = CheckingClient.start(cluster.rack())) {
            // Start the nodes one at a time. Loading their BPF programs in parallel can exceed the start timeout.
            Stream.of(TWO, THREE, FOUR).forEach(cluster::start);
            cluster.awaitRoutes(ONE, TWO, THREE, FOUR);
            client.hold(10_000);
            cluster.awaitSync(ONE, TWO, THREE, FOUR);
            client.startMeasurement();
            long node2Connections = serverSockets(cluster)
                    .lines()
                    .filter(line -> line.matches(".*(10.9.0.2|2001:db8:9::2)]?:\\d+ *"))
                    .count();
            assertThat(node2Connections).isPositive();

            cluster.powerOff(TWO);
            cluster.awaitRoutes(ONE, THREE, FOUR);
            Outcome outcome = assertAllSurvive(client, 10_000);
            cluster.rack().reconnect(TWO);
            cluster.start(TWO);
            cluster.awaitRoutes(ONE, TWO, THREE, FOUR);
            assertAllSurvive(client, 10_000);
            Measurements.report(
                    "full NAT, four nodes: %,d of %,d connections survive the death and return of a node that opened %,d",
                    outcome.survivors(), outcome.total(), node2Connections);
        }
    }

    /**
     * Each node uses its own address as the NAT source. The test adds a third node and puts the first node on standby;
     * all connections must survive these steps. Then it powers off the first node.
     */
    @Test
    @Tag("slow")
    void a_node_failure_breaks_only_the_connections_that_use_its_NAT_source_address() throws Exception {
        try (RoutedCluster cluster = startCluster(HOST_SOURCES, 3, ONE, TWO);
                CheckingClient client = openConnections(cluster, CONNECTIONS, ONE, TWO)) {
            long node1Connections = serverSockets(cluster)
                    .lines()
                    .filter(line -> line.matches(".*[.:]251]?:\\d+ *"))
                    .count();
            cluster.start(THREE);
            cluster.awaitRoutes(ONE, TWO, THREE);
            assertAllSurvive(client, CONNECTIONS);
            assertThat(enterStandby(cluster, ONE)).contains("the VIPs have left it", "end if it goes down");
            cluster.awaitRoutes(TWO, THREE);
            assertAllSurvive(client, CONNECTIONS);

            cluster.powerOff(ONE);
            client.startMeasurement();
            Outcome outcome = client.measure(OBSERVATION_TIME, Duration.ofSeconds(5));
            assertThat(outcome.survivors())
                    .isBetween(1L, CONNECTIONS - 1L)
                    // Allow a small error, because node1Connections may include health checks.
                    .isCloseTo(CONNECTIONS - node1Connections, within(4L));
            Measurements.report(
                    "full NAT: all survive a join and a standby; %d of %d survive the failure of a node that opened %d",
                    outcome.survivors(), outcome.total(), node1Connections);
        }
    }

    /**
     * Drains one server, so that its connections survive only if their flows are replicated. Without the drain, hashing
     * alone would find the right server after a failover.
     */
    private static void drain(RoutedCluster cluster, Place node) {
        Stream.of("10.0.0.1:443", "[2001:db8:1::1]:443")
                .forEach(target -> cluster.weir(node, "drain", target, "--timeout", "600"));
    }
}
