package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.Key;
import io.weir.flow.ModelTables.Shadow;
import io.weir.flow.Site.Conversation;
import io.weir.model.NodeId;
import io.weir.sim.Chaos;
import io.weir.sim.World;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the real replication code for whole clusters, on models of the kernel's tables. */
class FlowSimulationTest {

    private static final int CASES = 500;

    /** The maximum replication lag: a few ticks plus the network's delay. */
    private static final int LAG_MS = 100;

    @Test
    void replicated_flows_match_the_originals_after_any_sequence_of_faults() {
        Seed.times(CASES, FlowSimulationTest::storm);
    }

    @Test
    void replication_converges_if_some_nodes_cannot_replicate_sni_routed_flows() {
        Seed.times(CASES / 2, FlowSimulationTest::mixedStorm);
    }

    @Test
    void established_flows_survive_consecutive_node_deaths() {
        Seed.times(CASES, FlowSimulationTest::deaths);
    }

    @Test
    void no_flow_has_two_owners_after_a_clean_restart() {
        Seed.times(CASES, FlowSimulationTest::cleanRestarts);
    }

    @Test
    void each_orphaned_flow_gets_exactly_one_new_owner_despite_node_restarts() {
        Seed.times(CASES, FlowSimulationTest::departure);
    }

    /**
     * Runs the simulation twice with each seed, and compares the next random number of the two runs. If the runs had
     * diverged, these numbers would almost certainly differ.
     */
    @Test
    void the_same_seed_gives_the_same_simulation() {
        long first = Seed.pick();
        for (long seed = first; seed < first + 10; seed++) {
            Random once = Seed.random(seed);
            Random again = Seed.random(seed);
            storm(once);
            storm(again);
            assertThat(again.nextLong()).as(Seed.replay(seed)).isEqualTo(once.nextLong());
        }
    }

    @Test
    @Tag("slow")
    void all_scenarios_pass_with_ten_thousand_seeds() {
        Seed.times(10_000, FlowSimulationTest::storm);
        Seed.times(10_000, FlowSimulationTest::mixedStorm);
        Seed.times(10_000, FlowSimulationTest::deaths);
        Seed.times(10_000, FlowSimulationTest::cleanRestarts);
        Seed.times(10_000, FlowSimulationTest::departure);
    }

    /** Creates a simulation. When a failed seed is being replayed, the simulation also logs every event. */
    private static World world(Random random, int tickMs) {
        World world = new World(random, tickMs);
        return Seed.isGiven() ? world.traced() : world;
    }

    private static void deaths(Random random) {
        World world = world(random, 20);
        Site site = new Site(world, 2 + random.nextInt(2), Duration.ofMinutes(5), LAG_MS);
        site.clients(30, 25_000);
        List<Long> deaths = new ArrayList<>();
        world.run(2_000 + random.nextInt(3_000));
        for (int i = 0; i < 3; i++) {
            site.reroute();
            world.run(random.nextInt(2_000));
            NodeId victim =
                    List.copyOf(world.all()).get(random.nextInt(world.all().size()));
            site.dies(victim, random.nextInt(3) > 0);
            world.kill(victim);
            deaths.add(world.time());
            world.run(random.nextInt(10_000));
            world.restart(victim);
            world.run(3_000);
        }
        assertNoneReset(site, world, deaths);
    }

    private static void assertNoneReset(Site site, World world, List<Long> deaths) {
        assertThat(site.conversations().stream()
                        .filter(conversation -> conversation.reset)
                        .filter(conversation -> isOlder(conversation, deaths))
                        .map(conversation -> conversation.key.client() + " since " + conversation.opened))
                .as(() -> "reset connections that had time to replicate; crashes at " + deaths + world.history())
                .isEmpty();
    }

    private static boolean isOlder(Conversation conversation, List<Long> deaths) {
        return deaths.stream().noneMatch(death -> death >= conversation.opened && death - conversation.opened < LAG_MS);
    }

    /** Simulates clean restarts of the Weir process. The BPF programs keep forwarding while the process is down. */
    private static void cleanRestarts(Random random) {
        World world = world(random, 50);
        Site site = new Site(world, 2 + random.nextInt(2), Duration.ofMinutes(5), LAG_MS);
        site.clients(20, 8_000);
        world.run(2_000 + random.nextInt(3_000));
        for (int i = 0; i < 2; i++) {
            NodeId victim =
                    List.copyOf(world.all()).get(random.nextInt(world.all().size()));
            site.dies(victim, false);
            world.leave(victim);
            for (int away = 1 + random.nextInt(25); away > 0; away--) {
                world.run(1_000);
                assertThat(carriers(site, world.all())).as(world::history).allMatch(owners -> owners.size() <= 1);
            }
            world.restart(victim);
            world.run(3_000);
            assertThat(carriers(site, world.all())).as(world::history).allMatch(owners -> owners.size() <= 1);
        }
        assertNoneReset(site, world, List.of());
    }

    private static void departure(Random random) {
        World world = world(random, 50);
        Site site = new Site(world, 2 + random.nextInt(2), Duration.ofMinutes(5), LAG_MS);
        site.clients(20, 5_000);
        world.run(8_000);
        NodeId gone = List.copyOf(world.all()).get(random.nextInt(world.all().size()));
        site.dies(gone, true);
        if (random.nextBoolean()) {
            world.leave(gone);
        } else {
            world.kill(gone);
        }
        long death = world.time();
        for (NodeId other : world.running()) {
            world.run(random.nextInt(2_000));
            if (random.nextBoolean()) {
                site.dies(other, false);
                world.restart(other);
            }
        }
        world.run(70_000);
        assertNoneReset(site, world, List.of(death));
        assertThat(carriers(site, world.running())).as(world::history).allMatch(owners -> owners.size() == 1);
        assertThat(world.running())
                .as(world::history)
                .allMatch(node -> site.tables(node).count(gone) == 0);
    }

    /** Lists the owner nodes of each open connection. */
    private static List<List<NodeId>> carriers(Site site, Set<NodeId> nodes) {
        return site.conversations().stream()
                .filter(conversation -> !conversation.over)
                .map(conversation -> nodes.stream()
                        .filter(id -> site.tables(id).own.containsKey(conversation.key))
                        .toList())
                .toList();
    }

    private static void storm(Random random) {
        storm(random, Set.of());
    }

    private static void mixedStorm(Random random) {
        storm(random, Set.of(new NodeId("lb-" + (1 + random.nextInt(2)))));
    }

    private static void storm(Random random, Set<NodeId> earlier) {
        World world = world(random, 100);
        Site site = new Site(world, 2 + random.nextInt(2), Duration.ofSeconds(15), 1_000, earlier);
        site.clients(20, 10_000);
        Chaos.unleash(world, 8, 12_000);
        for (int i = 0; i < 4; i++) {
            world.in(random.nextInt(12_000), site::reroute);
        }
        NodeId leaver = List.copyOf(world.all()).get(random.nextInt(world.all().size()));
        world.in(random.nextInt(12_000), () -> world.leave(leaver));
        world.run(12_000);
        world.quiet(35_000);
        settle(site, world);
    }

    /** Runs the simulation until all replicas match the original flows. Fails if that takes over two seconds. */
    private static void settle(Site site, World world) {
        List<String> wrong = List.of("not checked yet");
        for (int i = 0; i < 200 && !wrong.isEmpty(); i++) {
            world.run(10);
            wrong = differences(site, world);
        }
        assertThat(wrong).as(() -> world.history()).isEmpty();
    }

    private static List<String> differences(Site site, World world) {
        List<String> wrong = new ArrayList<>();
        for (NodeId owner : world.all()) {
            if (!site.exchange(owner).isInSync()) {
                wrong.add(owner + " is not in sync: " + site.exchange(owner).status(0));
            }
            for (NodeId peer : world.all()) {
                if (!owner.equals(peer)) {
                    compare(site, owner, peer, wrong);
                }
            }
        }
        carriers(site, world.all()).stream()
                .filter(owners -> owners.size() != 1)
                .forEach(owners -> wrong.add("a connection is owned by " + owners));
        return wrong;
    }

    private static void compare(Site site, NodeId owner, NodeId peer, List<String> wrong) {
        ModelTables own = site.tables(owner);
        ModelTables there = site.tables(peer);
        own.own.forEach((key, carried) -> {
            Shadow shadow = there.shadows.get(key);
            boolean carries = there.own.containsKey(key);
            if (!carries
                    && site.canHold(peer, carried.way())
                    && (shadow == null || !shadow.way().equals(carried.way()))) {
                wrong.add(key.client() + " of " + owner + " is not replicated on " + peer + "; found " + shadow);
            }
        });
        for (Map.Entry<Key, Shadow> shadow : there.shadows.entrySet()) {
            if (shadow.getValue().owner().equals(owner) && !own.own.containsKey(shadow.getKey())) {
                wrong.add(
                        shadow.getKey().client() + " is replicated on " + peer + " for " + owner + ", which does not own it");
            }
        }
    }
}
