package io.weir.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.testing.Seed;
import java.util.List;
import java.util.OptionalInt;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Simulates a cluster in which only two nodes run each target's health checks. A target failure must be detected as
 * quickly as if all nodes ran the checks, even while nodes die and join.
 */
class CheckShareSimulationTest {

    private static final int CHECKERS = 2;

    /**
     * The time allowed for all nodes to learn of a target failure. It covers two failed checks at one-second intervals,
     * plus the time to notify the peers.
     */
    private static final int DETECTED_MS = 3_500;

    /** The time until all nodes have declared a node dead and reassigned its checks. */
    private static final int NOTICED_MS = 4_000;

    private static FactCluster cluster(Random random, int nodes) {
        FactCluster cluster = new FactCluster(random, nodes, OptionalInt.of(CHECKERS));
        cluster.world().run(10_000);
        return cluster;
    }

    @Test
    void all_nodes_learn_of_a_target_failure_although_only_two_nodes_check_the_target() {
        Seed.times(50, random -> {
            FactCluster cluster = cluster(random, 3 + random.nextInt(3));
            ProxyTarget target = cluster.anyTarget();
            assertThat(cluster.checkers(target)).hasSize(CHECKERS);
            cluster.plan().fail(target, true);
            cluster.world().run(DETECTED_MS);
            assertThat(cluster.nodes()).noneMatch(node -> node.engine().serves(target));

            cluster.plan().fail(target, false);
            // Wait until the nodes detect the target's recovery. Allow 11 s more for the circuit breaker to close and
            // for slow start to finish.
            cluster.world().run(DETECTED_MS + 11_000);
            assertThat(cluster.nodes()).allMatch(node -> node.isHealthy(target));
        });
    }

    @Test
    void a_target_failure_is_detected_in_time_if_one_of_the_two_checking_nodes_dies() {
        Seed.times(50, random -> {
            FactCluster cluster = cluster(random, 4);
            ProxyTarget target = cluster.anyTarget();
            cluster.world().kill(cluster.checkers(target).getFirst());
            cluster.plan().fail(target, true);
            cluster.world().run(DETECTED_MS);

            assertThat(cluster.nodes()).noneMatch(node -> node.engine().serves(target));
        });
    }

    @Test
    void other_nodes_take_over_the_health_checks_when_both_checking_nodes_die() {
        Seed.times(50, random -> {
            FactCluster cluster = cluster(random, 5);
            ProxyTarget target = cluster.anyTarget();
            cluster.checkers(target).forEach(cluster.world()::kill);
            cluster.plan().fail(target, true);
            cluster.world().run(NOTICED_MS + DETECTED_MS);

            assertThat(cluster.checkers(target)).hasSize(CHECKERS);
            assertThat(cluster.nodes()).noneMatch(node -> node.engine().serves(target));
        });
    }

    @Test
    void a_failed_target_stays_out_of_service_while_its_checking_nodes_restart() {
        Seed.times(50, random -> {
            FactCluster cluster = cluster(random, 4);
            ProxyTarget target = cluster.anyTarget();
            cluster.plan().fail(target, true);
            cluster.world().run(DETECTED_MS);
            for (int i = 0; i < 100; i++) {
                if (i % 25 == 0) {
                    NodeId victim = cluster.checkers(target).getFirst();
                    cluster.world().kill(victim);
                    cluster.world().in(4_000, () -> cluster.world().restart(victim));
                }
                cluster.world().run(200);
                assertThat(cluster.nodes())
                        .as(
                                "at %d ms%s",
                                cluster.world().time(), cluster.world().history())
                        .noneMatch(node -> node.exchange().isReady()
                                && node.exchange().unsynchronizedPeers().isEmpty()
                                && node.isHealthy(target));
            }
            cluster.plan().fail(target, false);
            cluster.world().run(NOTICED_MS + DETECTED_MS);

            assertThat(cluster.nodes()).allMatch(node -> node.isHealthy(target));
        });
    }

    @Test
    void a_healthy_target_stays_in_service_while_its_checking_nodes_restart() {
        Seed.times(50, random -> {
            FactCluster cluster = cluster(random, 4);
            List<ProxyTarget> targets = FactPlan.TARGETS;
            for (int i = 0; i < 100; i++) {
                if (i % 25 == 0) {
                    NodeId victim = cluster.anyNode();
                    cluster.world().kill(victim);
                    cluster.world().in(4_000, () -> cluster.world().restart(victim));
                }
                cluster.world().run(200);
                assertThat(cluster.nodes())
                        .allMatch(node -> targets.stream()
                                .allMatch(target -> node.engine().serves(target)
                                        || node.engine().checks().awaitsFirstCheck(target)));
            }
        });
    }

    @Test
    void a_target_manually_marked_unhealthy_stays_unhealthy_if_the_reporting_node_dies() {
        Seed.times(50, random -> {
            FactCluster cluster = cluster(random, 4);
            ProxyTarget target = cluster.anyTarget();
            List<NodeId> checkers = cluster.checkers(target);
            NodeId speaker = cluster.world().running().stream()
                    .filter(node -> !checkers.contains(node))
                    .findFirst()
                    .orElseThrow();
            cluster.node(speaker).broadcast(new Decision.Checked(target, false, "its disk"));
            cluster.world().run(DETECTED_MS);
            assertThat(cluster.nodes()).noneMatch(node -> node.isHealthy(target));

            cluster.world().kill(speaker);
            cluster.world().run(NOTICED_MS + DETECTED_MS);
            assertThat(cluster.nodes()).noneMatch(node -> node.isHealthy(target));

            cluster.node(checkers.getFirst()).broadcast(new Decision.Checked(target, true, ""));
            cluster.world().run(DETECTED_MS);
            assertThat(cluster.nodes()).allMatch(node -> node.isHealthy(target));
        });
    }

    @Test
    void an_isolated_node_checks_all_targets_itself() {
        Seed.times(50, random -> {
            FactCluster cluster = cluster(random, 4);
            NodeId lonely = cluster.anyNode();
            cluster.world().partition(Set.of(lonely));
            cluster.world().run(NOTICED_MS);
            assertThat(FactPlan.TARGETS).allMatch(cluster.node(lonely)::checks);
            ProxyTarget target = cluster.anyTarget();
            cluster.plan().fail(target, true);
            cluster.world().run(DETECTED_MS);

            assertThat(cluster.nodes()).noneMatch(node -> node.engine().serves(target));
        });
    }

    @Test
    void a_node_checks_all_its_targets_itself_if_its_peers_have_different_targets() {
        Seed.times(50, random -> {
            FactCluster cluster = cluster(random, 4);
            NodeId other = cluster.anyNode();
            cluster.plan().configure(other, false);
            cluster.world().run(1_000);
            ProxyTarget target = FactPlan.TARGETS.getLast();
            assertThat(cluster.checkers(target))
                    .filteredOn(node -> !node.equals(other))
                    .hasSize(CHECKERS);
            assertThat(FactPlan.TARGETS.subList(0, 2)).allMatch(cluster.node(other)::checks);
        });
    }
}
