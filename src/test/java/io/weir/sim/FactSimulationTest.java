package io.weir.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.concurrent.atomic.LongAdder;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests the sharing of target state (health, drains and circuit breakers) in a simulated cluster with random faults.
 */
class FactSimulationTest {

    @Test
    void all_nodes_agree_on_target_state_after_any_sequence_of_faults() {
        Seed.runCases(1_000, random -> runWithFaults(random).assertAllAgree());
    }

    @Test
    @Tag("slow")
    void all_nodes_agree_on_target_state_in_10000_simulations_with_random_faults() {
        int seeds = Integer.getInteger("sim.seeds", 10_000);
        LongAdder steps = new LongAdder();
        long startNanos = System.nanoTime();
        Seed.runCasesInParallel(seeds, random -> {
            FactCluster cluster = runWithFaults(random);
            cluster.assertAllAgree();
            steps.add(cluster.world().steps());
        });
        System.out.printf("%,d seeds, %,d steps, %.1f s%n", seeds, steps.sum(), (System.nanoTime() - startNanos) / 1e9);
    }

    private static FactCluster runWithFaults(Random random) {
        FactCluster cluster = new FactCluster(
                random, 2 + random.nextInt(3), random.nextInt(3) == 0 ? OptionalInt.of(2) : OptionalInt.empty());
        cluster.world().faults(random.nextBoolean() ? Faults.LOSSY : Faults.NONE);
        Chaos.scheduleFaults(cluster.world(), 1 + random.nextInt(6), 8_000);
        for (int i = random.nextInt(10); i >= 0; i--) {
            cluster.world().schedule(random.nextInt(8_000), cluster::runRandomAction);
        }
        cluster.world().run(8_000);
        cluster.settle();
        return cluster;
    }

    @Test
    void the_same_seed_gives_the_same_simulation() {
        long firstSeed = Seed.pick();
        for (long seed = firstSeed; seed < firstSeed + 10; seed++) {
            assertThat(outcome(Seed.random(seed))).as(Seed.replayHint(seed)).isEqualTo(outcome(Seed.random(seed)));
        }
    }

    private static List<Object> outcome(Random random) {
        FactCluster cluster = runWithFaults(random);
        return List.of(
                cluster.world().steps(), cluster.nodes().getFirst().exchange().facts(), random.nextLong());
    }

    @Test
    void opening_a_circuit_breaker_takes_effect_on_all_nodes_within_a_second() {
        Seed.runCases(200, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().faults(new Faults(0.3, 0.2, 100, 100));
            cluster.world().run(5_000);
            ProxyTarget target = cluster.randomTarget();
            cluster.command(
                    cluster.randomNode(),
                    new Event.ForceCircuit(Optional.of("web"), target.endpoint(), CircuitAction.OPEN));
            cluster.world().run(1_000);

            assertThat(cluster.nodes())
                    .allSatisfy(
                            node -> assertThat(node.engine().circuit(target)).isInstanceOf(Circuit.Open.class));
        });
    }

    @Test
    void no_node_completes_a_drain_while_any_node_has_connections_left() {
        Seed.runCases(300, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().faults(new Faults(0.3, 0.2, 300, 100));
            cluster.world().run(10_000);
            ProxyTarget target = cluster.randomTarget();
            cluster.drain(cluster.randomNode(), target);
            cluster.watchDrain(target, 200);
            cluster.assertAllHaveCompletedDrain(target);
        });
    }

    @Test
    void a_drain_does_not_complete_while_connections_of_a_dead_node_are_still_open() {
        Seed.runCases(100, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().run(10_000);
            ProxyTarget target = cluster.randomTarget();
            NodeId victim = cluster.randomNode();
            cluster.node(victim).addConnections(target, 30);
            cluster.drain(cluster.randomNode(), target);
            cluster.world().run(3_000);
            cluster.kill(victim);
            cluster.watchDrain(target, 400);
            cluster.assertAllHaveCompletedDrain(target);
        });
    }

    @Test
    void a_new_drain_ignores_the_connection_counts_of_earlier_drains() {
        Seed.runCases(300, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().faults(new Faults(0.3, 0.2, 300, 100));
            cluster.world().run(10_000);
            ProxyTarget target = cluster.randomTarget();
            for (int i = 0; i < 3; i++) {
                cluster.drain(cluster.randomNode(), target);
                cluster.watchDrain(target, 40);
                cluster.nodes().forEach(node -> node.command(new Event.Undrain(Optional.empty(), target.endpoint())));
                cluster.world().run(2_500);
            }
        });
    }

    @Test
    void all_nodes_report_a_health_disagreement_if_only_one_node_sees_a_target_fail() {
        Seed.runCases(100, random -> {
            FactCluster cluster =
                    new FactCluster(random, 3, random.nextBoolean() ? OptionalInt.of(2) : OptionalInt.empty());
            cluster.world().run(10_000);
            ProxyTarget target = cluster.randomTarget();
            NodeId reporter = cluster.checkers(target).getFirst();
            cluster.environment().toggleReachability(reporter, target);
            cluster.world().run(5_000);

            // One node cannot reach the target, so its circuit breaker keeps opening. Check for ten
            // seconds that only this node stops using the target.
            for (int i = 0; i < 50; i++) {
                cluster.world().run(200);
                assertThat(cluster.nodes())
                        .allMatch(node -> node.engine().isInService(target) == (node != cluster.node(reporter)));
            }
            assertThat(cluster.nodes())
                    .allSatisfy(node -> assertThat(node.exchange().disagreements())
                            .singleElement()
                            .matches(conflict -> conflict.local().target().equals(target)
                                    && conflict.local().healthy()
                                            == conflict.peer().equals(reporter)));

            cluster.environment().toggleReachability(reporter, target);
            cluster.world().run(8_000);
            assertThat(cluster.nodes())
                    .allMatch(node -> node.exchange().disagreements().isEmpty());
        });
    }

    @Test
    void a_health_conflict_is_reported_only_if_the_nodes_get_different_check_results() {
        Seed.runCases(100, random -> {
            FactCluster cluster = new FactCluster(random, 2);
            cluster.world().run(5_000);
            ProxyTarget target = cluster.randomTarget();
            for (int i = 0; i < 150; i++) {
                cluster.environment().setFailing(target, i < 50 || i >= 100);
                cluster.world().run(100);
                assertThat(cluster.nodes())
                        .allMatch(node -> node.exchange().disagreements().isEmpty());
            }

            cluster.environment().toggleReachability(cluster.randomNode(), target);
            cluster.world().run(8_000);

            assertThat(cluster.nodes())
                    .allMatch(node -> node.exchange().disagreements().size() == 1);
        });
    }

    @Test
    void a_restarted_cluster_remembers_which_targets_are_drained() {
        Seed.runCases(100, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().faults(new Faults(0.3, 0.2, 100, 100));
            cluster.world().run(5_000);
            ProxyTarget kept = FactEnvironment.TARGETS.get(0);
            ProxyTarget restored = FactEnvironment.TARGETS.get(1);
            for (ProxyTarget target : List.of(kept, restored)) {
                cluster.drain(cluster.randomNode(), target);
                cluster.command(
                        cluster.randomNode(), new Event.ForceHealth("web", target.endpoint(), Optional.of(false)));
            }
            cluster.world().run(3_000);
            cluster.world().kill(cluster.randomNode());
            NodeId survivor = cluster.world().running().iterator().next();
            cluster.command(survivor, new Event.Undrain(Optional.empty(), restored.endpoint()));
            cluster.command(survivor, new Event.ForceHealth("web", restored.endpoint(), Optional.empty()));
            cluster.world().run(3_000);

            List.copyOf(cluster.world().running()).forEach(cluster.world()::kill);
            cluster.world()
                    .allNodes()
                    .forEach(node -> cluster.world()
                            .schedule(
                                    random.nextInt(5_000), () -> cluster.world().restart(node)));
            cluster.world().run(15_000);

            assertThat(cluster.nodes()).hasSize(3).allSatisfy(node -> {
                assertThat(FactEnvironment.TARGETS)
                        .filteredOn(node.engine().conditions()::isDrained)
                        .containsExactly(kept);
                assertThat(node.engine().conditions().forced()).isEqualTo(Map.of(kept, false));
            });
        });
    }

    @Test
    void a_failure_report_is_withdrawn_when_the_reporting_node_dies_or_stops_checking_the_target() {
        Seed.runCases(100, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            ProxyTarget target = FactEnvironment.TARGETS.getLast();
            NodeId reporter = cluster.makeUnreachable(target, 1);
            assertThat(cluster.nodes()).allMatch(node -> node.hasSharedFailure(target));

            if (random.nextBoolean()) {
                cluster.world().kill(reporter);
            } else {
                cluster.environment().configure(reporter, false);
            }
            cluster.world().run(10_000);

            assertThat(cluster.nodes()).noneMatch(node -> node.hasSharedFailure(target));
            assertThat(cluster.nodes())
                    .allMatch(node -> node.exchange().disagreements().isEmpty());
        });
    }

    @Test
    void a_target_stays_marked_as_failed_while_any_node_reports_the_failure() {
        Seed.runCases(100, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            NodeId reporter = cluster.makeUnreachable(FactEnvironment.TARGETS.getLast(), 2);

            cluster.environment().configure(reporter, false);
            cluster.world().run(3_000);

            assertThat(cluster.nodes()).allMatch(node -> node.hasSharedFailure(FactEnvironment.TARGETS.getLast()));
        });
    }

    @Test
    void a_dead_peer_does_not_prevent_a_drain_from_completing() {
        Seed.runCases(100, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().run(10_000);
            NodeId victim = cluster.randomNode();
            ProxyTarget target = cluster.randomTarget();
            cluster.world().kill(victim);
            NodeId survivor = cluster.world().running().iterator().next();
            cluster.command(
                    survivor,
                    new Event.StartDrain(Optional.empty(), target.endpoint(), Optional.of(Duration.ofMinutes(5))));
            cluster.world().run(30_000);

            assertThat(cluster.node(survivor).engine().hasCompletedDrain(target))
                    .isTrue();
        });
    }
}
