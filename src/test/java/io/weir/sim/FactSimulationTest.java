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

/** Tests shared facts with random faults in a simulated cluster. */
class FactSimulationTest {

    @Test
    void whatever_happens_all_agree_once_it_is_quiet() {
        storms(1_000);
    }

    @Test
    @Tag("slow")
    void so_they_do_after_ten_thousand_storms() {
        storms(Integer.getInteger("sim.seeds", 10_000));
    }

    private static void storms(int seeds) {
        LongAdder steps = new LongAdder();
        long began = System.nanoTime();
        Seed.timesInParallel(seeds, random -> {
            FactCluster cluster = storm(random);
            cluster.assertAllAgree();
            steps.add(cluster.world().steps());
        });
        System.out.printf("%,d seeds, %,d steps, %.1f s%n", seeds, steps.sum(), (System.nanoTime() - began) / 1e9);
    }

    private static FactCluster storm(Random random) {
        FactCluster cluster = new FactCluster(
                random, 2 + random.nextInt(3), random.nextInt(3) == 0 ? OptionalInt.of(2) : OptionalInt.empty());
        cluster.world().faults(random.nextBoolean() ? Faults.BAD : Faults.NONE);
        Chaos.unleash(cluster.world(), 1 + random.nextInt(6), 8_000);
        for (int i = random.nextInt(10); i >= 0; i--) {
            cluster.world().in(random.nextInt(8_000), cluster::happen);
        }
        cluster.world().run(8_000);
        cluster.quiet();
        return cluster;
    }

    @Test
    void the_same_seed_gives_the_same_steps_facts_and_draws_again() {
        long first = Seed.pick();
        for (long seed = first; seed < first + 10; seed++) {
            assertThat(told(Seed.random(seed))).as(Seed.replay(seed)).isEqualTo(told(Seed.random(seed)));
        }
    }

    private static List<Object> told(Random random) {
        FactCluster cluster = storm(random);
        return List.of(
                cluster.world().steps(), cluster.nodes().getFirst().exchange().facts(), random.nextLong());
    }

    @Test
    void a_circuit_opened_anywhere_is_open_everywhere_within_a_second() {
        Seed.times(200, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().faults(new Faults(0.3, 0.2, 100, 100));
            cluster.world().run(5_000);
            ProxyTarget target = cluster.anyTarget();
            cluster.command(
                    cluster.anyNode(),
                    new Event.ForceCircuit(Optional.of("web"), target.endpoint(), CircuitAction.OPEN));
            cluster.world().run(1_000);

            assertThat(cluster.nodes())
                    .allSatisfy(
                            node -> assertThat(node.engine().circuit(target)).isInstanceOf(Circuit.Open.class));
        });
    }

    @Test
    void a_drain_is_completed_nowhere_before_the_last_connection_has_ended_everywhere() {
        Seed.times(300, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().faults(new Faults(0.3, 0.2, 300, 100));
            cluster.world().run(10_000);
            ProxyTarget target = cluster.anyTarget();
            cluster.drain(cluster.anyNode(), target);
            cluster.watchDrain(target, 200);
            cluster.assertAllHaveCompletedDrain(target);
        });
    }

    @Test
    void a_drain_waits_for_connections_of_the_dead_until_the_living_have_claimed_them() {
        Seed.times(100, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().run(10_000);
            ProxyTarget target = cluster.anyTarget();
            NodeId victim = cluster.anyNode();
            cluster.node(victim).carry(target, 30);
            cluster.drain(cluster.anyNode(), target);
            cluster.world().run(3_000);
            cluster.die(victim);
            cluster.watchDrain(target, 400);
            cluster.assertAllHaveCompletedDrain(target);
        });
    }

    @Test
    void a_drain_that_begins_anew_counts_anew() {
        Seed.times(300, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().faults(new Faults(0.3, 0.2, 300, 100));
            cluster.world().run(10_000);
            ProxyTarget target = cluster.anyTarget();
            for (int i = 0; i < 3; i++) {
                cluster.drain(cluster.anyNode(), target);
                cluster.watchDrain(target, 40);
                cluster.nodes().forEach(node -> node.command(new Event.Undrain(Optional.empty(), target.endpoint())));
                cluster.world().run(2_500);
            }
        });
    }

    @Test
    void a_node_that_alone_sees_a_target_fail_harms_no_other_and_all_say_that_they_disagree() {
        Seed.times(100, random -> {
            FactCluster cluster =
                    new FactCluster(random, 3, random.nextBoolean() ? OptionalInt.of(2) : OptionalInt.empty());
            cluster.world().run(10_000);
            ProxyTarget target = cluster.anyTarget();
            NodeId witness = cluster.checkers(target).getFirst();
            cluster.plan().flip(witness, target);
            cluster.world().run(5_000);

            for (int i = 0; i < 50; i++) { // long enough for its circuit to open again and again
                cluster.world().run(200);
                assertThat(cluster.nodes())
                        .allMatch(node -> node.engine().serves(target) == (node != cluster.node(witness)));
            }
            assertThat(cluster.nodes())
                    .allSatisfy(node -> assertThat(node.exchange().disagreements())
                            .singleElement()
                            .matches(found -> found.here().target().equals(target)
                                    && found.here().healthy() == found.peer().equals(witness)));

            cluster.plan().flip(witness, target);
            cluster.world().run(8_000);
            assertThat(cluster.nodes())
                    .allMatch(node -> node.exchange().disagreements().isEmpty());
        });
    }

    @Test
    void nodes_do_not_disagree_on_a_target_that_fails_and_recovers_for_all_but_do_when_one_still_sees_it_fail() {
        Seed.times(100, random -> {
            FactCluster cluster = new FactCluster(random, 2);
            cluster.world().run(5_000);
            ProxyTarget target = cluster.anyTarget();
            for (int i = 0; i < 150; i++) {
                cluster.plan().fail(target, i < 50 || i >= 100);
                cluster.world().run(100);
                assertThat(cluster.nodes())
                        .allMatch(node -> node.exchange().disagreements().isEmpty());
            }

            cluster.plan().flip(cluster.anyNode(), target);
            cluster.world().run(8_000);

            assertThat(cluster.nodes())
                    .allMatch(node -> node.exchange().disagreements().size() == 1);
        });
    }

    @Test
    void drains_and_forced_health_outlive_the_restart_of_all_and_a_node_that_returns_revives_nothing() {
        Seed.times(100, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().faults(new Faults(0.3, 0.2, 100, 100));
            cluster.world().run(5_000);
            ProxyTarget kept = FactPlan.TARGETS.get(0);
            ProxyTarget undone = FactPlan.TARGETS.get(1);
            for (ProxyTarget target : List.of(kept, undone)) {
                cluster.drain(cluster.anyNode(), target);
                cluster.command(cluster.anyNode(), new Event.ForceHealth("web", target.endpoint(), Optional.of(false)));
            }
            cluster.world().run(3_000);
            cluster.world().kill(cluster.anyNode());
            NodeId survivor = cluster.world().running().iterator().next();
            cluster.command(survivor, new Event.Undrain(Optional.empty(), undone.endpoint()));
            cluster.command(survivor, new Event.ForceHealth("web", undone.endpoint(), Optional.empty()));
            cluster.world().run(3_000);

            List.copyOf(cluster.world().running()).forEach(cluster.world()::kill);
            cluster.world()
                    .all()
                    .forEach(node -> cluster.world()
                            .in(random.nextInt(5_000), () -> cluster.world().restart(node)));
            cluster.world().run(15_000);

            assertThat(cluster.nodes()).hasSize(3).allSatisfy(node -> {
                assertThat(FactPlan.TARGETS)
                        .filteredOn(node.engine().conditions()::isDrained)
                        .containsExactly(kept);
                assertThat(node.engine().conditions().forced()).isEqualTo(Map.of(kept, false));
            });
        });
    }

    @Test
    void the_failure_that_a_node_has_seen_is_withdrawn_when_it_dies_or_does_not_check_the_target_any_more() {
        Seed.times(100, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            ProxyTarget target = FactPlan.TARGETS.getLast();
            NodeId witness = cluster.seenToFail(target, 1);
            assertThat(cluster.nodes()).allMatch(node -> node.knowsFailure(target));

            if (random.nextBoolean()) {
                cluster.world().kill(witness);
            } else {
                cluster.plan().configure(witness, false);
            }
            cluster.world().run(10_000);

            assertThat(cluster.nodes()).noneMatch(node -> node.knowsFailure(target));
            assertThat(cluster.nodes())
                    .allMatch(node -> node.exchange().disagreements().isEmpty());
        });
    }

    @Test
    void a_failure_stands_while_another_node_sees_it_too() {
        Seed.times(100, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            NodeId witness = cluster.seenToFail(FactPlan.TARGETS.getLast(), 2);

            cluster.plan().configure(witness, false);
            cluster.world().run(3_000);

            assertThat(cluster.nodes()).allMatch(node -> node.knowsFailure(FactPlan.TARGETS.getLast()));
        });
    }

    @Test
    void a_drain_does_not_wait_for_the_dead() {
        Seed.times(100, random -> {
            FactCluster cluster = new FactCluster(random, 3);
            cluster.world().run(10_000);
            NodeId victim = cluster.anyNode();
            ProxyTarget target = cluster.anyTarget();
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
