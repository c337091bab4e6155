package io.weir.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.testing.Seed;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests nodes that enable or disable the sharing of target state while they run. */
class SharingSimulationTest {

    private static final ProxyTarget TARGET = FactEnvironment.TARGETS.getFirst();

    private static final NodeId NODE_1 = new NodeId("lb-1");
    private static final NodeId NODE_2 = new NodeId("lb-2");
    private static final NodeId NODE_3 = new NodeId("lb-3");

    private static FactCluster threeNodeCluster(Random random) {
        FactCluster cluster = new FactCluster(random, 3);
        cluster.world().faults(new Faults(0.3, 0.2, 100, 100));
        cluster.world().run(5_000);
        return cluster;
    }

    private static List<Boolean> drained(FactCluster cluster) {
        return cluster.nodes().stream()
                .map(node -> node.engine().conditions().isDrained(TARGET))
                .toList();
    }

    @Test
    void a_node_can_opt_out_of_shared_drains() {
        Seed.runCases(100, random -> {
            FactCluster cluster = threeNodeCluster(random);
            cluster.drain(NODE_1, TARGET);
            cluster.world().run(3_000);
            assertThat(drained(cluster)).containsExactly(true, true, true);

            cluster.node(NODE_2).addConnections(TARGET, 100);
            cluster.environment().setSharing(NODE_2, true, true, false);
            cluster.world().run(300);
            assertThat(drained(cluster)).containsExactly(true, false, true);

            cluster.world().run(20_000);
            assertThat(cluster.node(NODE_1).engine().hasCompletedDrain(TARGET)).isTrue();
            assertThat(drained(cluster)).containsExactly(true, false, true);
        });
    }

    @Test
    void enabling_drain_sharing_propagates_an_existing_drain_to_all_nodes() {
        Seed.runCases(100, random -> {
            FactCluster cluster = threeNodeCluster(random);
            cluster.environment().setSharing(NODE_2, true, true, false);
            cluster.world().run(3_000);
            boolean onNode2 = random.nextBoolean();
            cluster.drain(onNode2 ? NODE_2 : NODE_1, TARGET);
            cluster.world().run(3_000);
            assertThat(drained(cluster)).containsExactly(!onNode2, onNode2, !onNode2);

            cluster.environment().setSharing(NODE_2, true, true, true);
            cluster.world().run(3_000);
            assertThat(drained(cluster)).containsExactly(true, true, true);
        });
    }

    @Test
    void a_node_can_opt_out_of_shared_circuit_breaker_state() {
        Seed.runCases(100, random -> {
            FactCluster cluster = threeNodeCluster(random);
            cluster.command(NODE_1, new Event.ForceCircuit(Optional.of("web"), TARGET.endpoint(), CircuitAction.OPEN));
            cluster.world().run(1_500);
            cluster.environment().setSharing(NODE_2, true, false, true);
            cluster.world().run(500);
            assertThat(openCircuits(cluster)).containsExactly(true, false, true);

            cluster.environment().setSharing(NODE_2, true, true, true);
            cluster.world().run(500);
            assertThat(openCircuits(cluster)).containsExactly(true, true, true);
        });
    }

    /** Returns, for each node, whether its circuit breaker for the test target is open. */
    private static List<Boolean> openCircuits(FactCluster cluster) {
        return cluster.nodes().stream()
                .map(node -> node.engine().circuit(TARGET) instanceof Circuit.Open)
                .toList();
    }

    @Test
    void a_node_withdraws_its_failure_reports_when_it_disables_health_sharing() {
        Seed.runCases(100, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            NodeId reporter = cluster.makeUnreachable(TARGET, 1);

            cluster.environment().setSharing(reporter, false, true, true);
            cluster.world().run(6_000);
            assertThat(cluster.nodes()).noneMatch(node -> node.hasSharedFailure(TARGET));
            assertThat(healthy(cluster)).containsExactly(false, true, true);

            // Add random delays of up to 200 ms, so that gossip can overtake messages sent directly to a peer.
            cluster.world().faults(new Faults(0, 0, 200, 100));
            cluster.environment().setSharing(reporter, true, true, true);
            cluster.world().run(3_000);
            assertThat(cluster.nodes()).allMatch(node -> node.hasSharedFailure(TARGET));
            assertThat(healthy(cluster)).containsExactly(false, true, true);
        });
    }

    @Test
    void health_overrides_are_exchanged_only_while_health_sharing_is_enabled() {
        Seed.runCases(100, random -> {
            FactCluster cluster = threeNodeCluster(random);
            ProxyTarget other = FactEnvironment.TARGETS.get(1);
            cluster.command(NODE_1, new Event.ForceHealth("web", TARGET.endpoint(), Optional.of(false)));
            cluster.world().run(3_000);

            cluster.environment().setSharing(NODE_3, false, true, true);
            cluster.world().run(300);
            cluster.command(NODE_3, new Event.ForceHealth("web", other.endpoint(), Optional.of(true)));
            cluster.world().run(3_000);
            assertThat(cluster.node(NODE_3).engine().conditions().forced()).containsOnlyKeys(other);
            assertThat(cluster.node(NODE_2).engine().conditions().forced()).containsOnlyKeys(TARGET);

            cluster.environment().setSharing(NODE_3, true, true, true);
            cluster.world().run(3_000);
            assertThat(cluster.nodes())
                    .allMatch(node -> node.engine().conditions().forced().equals(Map.of(TARGET, false, other, true)));
        });
    }

    private static List<Boolean> healthy(FactCluster cluster) {
        return cluster.nodes().stream().map(node -> node.isHealthy(TARGET)).toList();
    }

    @Test
    void all_nodes_converge_after_state_sharing_is_toggled_at_random() {
        Seed.runCases(500, random -> {
            FactCluster cluster = new FactCluster(random, 2 + random.nextInt(3));
            cluster.world().faults(random.nextBoolean() ? Faults.LOSSY : Faults.NONE);
            Chaos.scheduleFaults(cluster.world(), random.nextInt(3), 8_000);
            for (int i = 0; i < 8; i++) {
                cluster.world().schedule(random.nextInt(8_000), cluster::runRandomAction);
                cluster.world()
                        .schedule(
                                random.nextInt(8_000),
                                () -> cluster.environment()
                                        .setSharing(
                                                cluster.randomNode(),
                                                random.nextBoolean(),
                                                random.nextBoolean(),
                                                random.nextBoolean()));
            }
            cluster.world().run(8_000);
            cluster.settle();
            cluster.assertAllAgree();
        });
    }
}
