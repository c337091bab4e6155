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
    private static final int TARGET_DETECTION_MS = 3_500;

    /** The time until all nodes have declared a node dead and reassigned its checks. */
    private static final int NODE_DETECTION_MS = 4_000;

    private static FactCluster cluster(Random random, int nodes) {
        FactCluster cluster = new FactCluster(random, nodes, OptionalInt.of(CHECKERS));
        cluster.world().run(10_000);
        return cluster;
    }

    @Test
    void all_nodes_learn_of_a_target_failure_although_only_two_nodes_check_the_target() {
        Seed.runCases(50, random -> {
            FactCluster cluster = cluster(random, 3 + random.nextInt(3));
            ProxyTarget target = cluster.randomTarget();
            assertThat(cluster.checkers(target)).hasSize(CHECKERS);
            cluster.environment().setFailing(target, true);
            cluster.world().run(TARGET_DETECTION_MS);
            assertThat(cluster.nodes()).noneMatch(node -> node.engine().isInService(target));

            cluster.environment().setFailing(target, false);
            // Wait until the nodes detect the target's recovery. Allow 11 s more for the circuit breaker to close and
            // for slow start to finish.
            cluster.world().run(TARGET_DETECTION_MS + 11_000);
            assertThat(cluster.nodes()).allMatch(node -> node.isHealthy(target));
        });
    }

    @Test
    void a_target_failure_is_detected_in_time_if_one_of_the_two_checking_nodes_dies() {
        Seed.runCases(50, random -> {
            FactCluster cluster = cluster(random, 4);
            ProxyTarget target = cluster.randomTarget();
            cluster.world().kill(cluster.checkers(target).getFirst());
            cluster.environment().setFailing(target, true);
            cluster.world().run(TARGET_DETECTION_MS);

            assertThat(cluster.nodes()).noneMatch(node -> node.engine().isInService(target));
        });
    }

    @Test
    void other_nodes_take_over_the_health_checks_when_both_checking_nodes_die() {
        Seed.runCases(50, random -> {
            FactCluster cluster = cluster(random, 5);
            ProxyTarget target = cluster.randomTarget();
            cluster.checkers(target).forEach(cluster.world()::kill);
            cluster.environment().setFailing(target, true);
            cluster.world().run(NODE_DETECTION_MS + TARGET_DETECTION_MS);

            assertThat(cluster.checkers(target)).hasSize(CHECKERS);
            assertThat(cluster.nodes()).noneMatch(node -> node.engine().isInService(target));
        });
    }

    @Test
    void restarting_a_node_does_not_revive_a_failed_target() {
        Seed.runCases(50, random -> {
            FactCluster cluster = cluster(random, 4);
            ProxyTarget target = cluster.randomTarget();
            cluster.environment().setFailing(target, true);
            cluster.world().run(TARGET_DETECTION_MS);
            for (int i = 0; i < 100; i++) {
                if (i % 25 == 0) {
                    NodeId victim = cluster.checkers(target).getFirst();
                    cluster.world().kill(victim);
                    cluster.world().schedule(4_000, () -> cluster.world().restart(victim));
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
            cluster.environment().setFailing(target, false);
            cluster.world().run(NODE_DETECTION_MS + TARGET_DETECTION_MS);

            assertThat(cluster.nodes()).allMatch(node -> node.isHealthy(target));
        });
    }

    @Test
    void node_restarts_do_not_take_healthy_targets_out_of_service() {
        Seed.runCases(50, random -> {
            FactCluster cluster = cluster(random, 4);
            List<ProxyTarget> targets = FactEnvironment.TARGETS;
            for (int i = 0; i < 100; i++) {
                if (i % 25 == 0) {
                    NodeId victim = cluster.randomNode();
                    cluster.world().kill(victim);
                    cluster.world().schedule(4_000, () -> cluster.world().restart(victim));
                }
                cluster.world().run(200);
                assertThat(cluster.nodes())
                        .allMatch(node -> targets.stream()
                                .allMatch(target -> node.engine().isInService(target)
                                        || node.engine().checks().awaitsFirstCheck(target)));
            }
        });
    }

    @Test
    void a_manual_unhealthy_status_survives_a_node_failure() {
        Seed.runCases(50, random -> {
            FactCluster cluster = cluster(random, 4);
            ProxyTarget target = cluster.randomTarget();
            List<NodeId> checkers = cluster.checkers(target);
            NodeId reporter = cluster.world().running().stream()
                    .filter(node -> !checkers.contains(node))
                    .findFirst()
                    .orElseThrow();
            cluster.node(reporter).broadcast(new Decision.Checked(target, false, "its disk"));
            cluster.world().run(TARGET_DETECTION_MS);
            assertThat(cluster.nodes()).noneMatch(node -> node.isHealthy(target));

            // Kill the node on which the target was marked unhealthy. The other nodes must keep that status.
            cluster.world().kill(reporter);
            cluster.world().run(NODE_DETECTION_MS + TARGET_DETECTION_MS);
            assertThat(cluster.nodes()).noneMatch(node -> node.isHealthy(target));

            cluster.node(checkers.getFirst()).broadcast(new Decision.Checked(target, true, ""));
            cluster.world().run(TARGET_DETECTION_MS);
            assertThat(cluster.nodes()).allMatch(node -> node.isHealthy(target));
        });
    }

    @Test
    void an_isolated_node_checks_all_targets_itself() {
        Seed.runCases(50, random -> {
            FactCluster cluster = cluster(random, 4);
            NodeId isolated = cluster.randomNode();
            cluster.world().partition(Set.of(isolated));
            cluster.world().run(NODE_DETECTION_MS);
            assertThat(FactEnvironment.TARGETS).allMatch(cluster.node(isolated)::isChecker);
            ProxyTarget target = cluster.randomTarget();
            cluster.environment().setFailing(target, true);
            cluster.world().run(TARGET_DETECTION_MS);

            assertThat(cluster.nodes()).noneMatch(node -> node.engine().isInService(target));
        });
    }

    @Test
    void a_node_with_a_different_target_list_runs_all_its_own_health_checks() {
        Seed.runCases(50, random -> {
            FactCluster cluster = cluster(random, 4);
            NodeId other = cluster.randomNode();
            cluster.environment().configure(other, false);
            cluster.world().run(1_000);
            ProxyTarget target = FactEnvironment.TARGETS.getLast();
            assertThat(cluster.checkers(target))
                    .filteredOn(node -> !node.equals(other))
                    .hasSize(CHECKERS);
            assertThat(FactEnvironment.TARGETS.subList(0, 2)).allMatch(cluster.node(other)::isChecker);
        });
    }
}
