package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.ModelTables.Key;
import io.weir.flow.ModelTables.ReplicaFlow;
import io.weir.flow.Site.SimulatedConnection;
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
        Seed.runCases(CASES, FlowSimulationTest::randomFaults);
    }

    @Test
    void replication_converges_in_a_cluster_with_mixed_versions() {
        Seed.runCases(CASES / 2, FlowSimulationTest::mixedVersionFaults);
    }

    @Test
    void established_flows_survive_consecutive_node_deaths() {
        Seed.runCases(CASES, FlowSimulationTest::consecutiveCrashes);
    }

    @Test
    void no_flow_has_two_owners_after_a_clean_restart() {
        Seed.runCases(CASES, FlowSimulationTest::cleanRestarts);
    }

    @Test
    void every_flow_has_exactly_one_owner_after_a_node_leaves() {
        Seed.runCases(CASES, FlowSimulationTest::departure);
    }

    @Test
    void the_same_seed_gives_the_same_simulation() {
        long firstSeed = Seed.pick();
        for (long seed = firstSeed; seed < firstSeed + 10; seed++) {
            Random firstRun = Seed.random(seed);
            Random secondRun = Seed.random(seed);
            randomFaults(firstRun);
            randomFaults(secondRun);
            // Identical runs consume equally many random numbers, so both generators must end in the same state. Runs
            // that diverged would almost certainly fail this check.
            assertThat(secondRun.nextLong()).as(Seed.replayHint(seed)).isEqualTo(firstRun.nextLong());
        }
    }

    @Test
    @Tag("slow")
    void all_scenarios_pass_with_ten_thousand_seeds() {
        Seed.runCases(10_000, FlowSimulationTest::randomFaults);
        Seed.runCases(10_000, FlowSimulationTest::mixedVersionFaults);
        Seed.runCases(10_000, FlowSimulationTest::consecutiveCrashes);
        Seed.runCases(10_000, FlowSimulationTest::cleanRestarts);
        Seed.runCases(10_000, FlowSimulationTest::departure);
    }

    /** Creates a simulation. When a failed seed is being replayed, the simulation also logs every event. */
    private static World world(Random random, int tickMs) {
        World world = new World(random, tickMs);
        return Seed.isGiven() ? world.traced() : world;
    }

    private static void consecutiveCrashes(Random random) {
        World world = world(random, 20);
        Site site = new Site(world, 2 + random.nextInt(2), Duration.ofMinutes(5), LAG_MS);
        site.scheduleClients(30, 25_000);
        List<Long> crashTimes = new ArrayList<>();
        world.run(2_000 + random.nextInt(3_000));
        for (int i = 0; i < 3; i++) {
            site.reroute();
            world.run(random.nextInt(2_000));
            NodeId victim = List.copyOf(world.allNodes())
                    .get(random.nextInt(world.allNodes().size()));
            site.setFailureMode(victim, random.nextInt(3) > 0);
            world.kill(victim);
            crashTimes.add(world.time());
            world.run(random.nextInt(10_000));
            world.restart(victim);
            world.run(3_000);
        }
        assertNoneReset(site, world, crashTimes);
    }

    private static void assertNoneReset(Site site, World world, List<Long> crashTimes) {
        assertThat(site.connections().stream()
                        .filter(connection -> connection.reset)
                        .filter(connection -> hadTimeToReplicate(connection, crashTimes))
                        .map(connection -> connection.key.client() + " since " + connection.openedAt))
                .as(() -> "reset connections that had time to replicate; crashes at " + crashTimes + world.history())
                .isEmpty();
    }

    private static boolean hadTimeToReplicate(SimulatedConnection connection, List<Long> crashTimes) {
        return crashTimes.stream()
                .noneMatch(crashTime -> crashTime >= connection.openedAt && crashTime - connection.openedAt < LAG_MS);
    }

    /** Simulates clean restarts of the Weir process. The BPF programs keep forwarding while the process is down. */
    private static void cleanRestarts(Random random) {
        World world = world(random, 50);
        Site site = new Site(world, 2 + random.nextInt(2), Duration.ofMinutes(5), LAG_MS);
        site.scheduleClients(20, 8_000);
        world.run(2_000 + random.nextInt(3_000));
        for (int i = 0; i < 2; i++) {
            NodeId victim = List.copyOf(world.allNodes())
                    .get(random.nextInt(world.allNodes().size()));
            site.setFailureMode(victim, false);
            world.leave(victim);
            for (int downtimeSeconds = 1 + random.nextInt(25); downtimeSeconds > 0; downtimeSeconds--) {
                world.run(1_000);
                assertThat(flowOwners(site, world.allNodes()))
                        .as(world::history)
                        .allMatch(owners -> owners.size() <= 1);
            }
            world.restart(victim);
            world.run(3_000);
            assertThat(flowOwners(site, world.allNodes())).as(world::history).allMatch(owners -> owners.size() <= 1);
        }
        assertNoneReset(site, world, List.of());
    }

    private static void departure(Random random) {
        World world = world(random, 50);
        Site site = new Site(world, 2 + random.nextInt(2), Duration.ofMinutes(5), LAG_MS);
        site.scheduleClients(20, 5_000);
        world.run(8_000);
        NodeId departed = List.copyOf(world.allNodes())
                .get(random.nextInt(world.allNodes().size()));
        site.setFailureMode(departed, true);
        if (random.nextBoolean()) {
            world.leave(departed);
        } else {
            world.kill(departed);
        }
        long crashTime = world.time();
        for (NodeId other : world.running()) {
            world.run(random.nextInt(2_000));
            if (random.nextBoolean()) {
                site.setFailureMode(other, false);
                world.restart(other);
            }
        }
        world.run(70_000);
        assertNoneReset(site, world, List.of(crashTime));
        assertThat(flowOwners(site, world.running())).as(world::history).allMatch(owners -> owners.size() == 1);
        assertThat(world.running())
                .as(world::history)
                .allMatch(node -> site.tables(node).count(departed) == 0);
    }

    /** Lists the owner nodes of each open connection. */
    private static List<List<NodeId>> flowOwners(Site site, Set<NodeId> nodes) {
        return site.connections().stream()
                .filter(connection -> !connection.closed)
                .map(connection -> nodes.stream()
                        .filter(id -> site.tables(id).own.containsKey(connection.key))
                        .toList())
                .toList();
    }

    private static void randomFaults(Random random) {
        randomFaults(random, Set.of());
    }

    private static void mixedVersionFaults(Random random) {
        randomFaults(random, Set.of(new NodeId("lb-" + (1 + random.nextInt(2)))));
    }

    private static void randomFaults(Random random, Set<NodeId> olderNodes) {
        World world = world(random, 100);
        Site site = new Site(world, 2 + random.nextInt(2), Duration.ofSeconds(15), 1_000, olderNodes);
        site.scheduleClients(20, 10_000);
        Chaos.scheduleFaults(world, 8, 12_000);
        for (int i = 0; i < 4; i++) {
            world.schedule(random.nextInt(12_000), site::reroute);
        }
        NodeId leavingNode = List.copyOf(world.allNodes())
                .get(random.nextInt(world.allNodes().size()));
        world.schedule(random.nextInt(12_000), () -> world.leave(leavingNode));
        world.run(12_000);
        world.healAndRun(35_000);
        awaitConvergence(site, world);
    }

    /** Runs the simulation until all replicas match the original flows. Fails if that takes over two seconds. */
    private static void awaitConvergence(Site site, World world) {
        List<String> mismatches = List.of("not checked yet");
        for (int i = 0; i < 200 && !mismatches.isEmpty(); i++) {
            world.run(10);
            mismatches = differences(site, world);
        }
        assertThat(mismatches).as(() -> world.history()).isEmpty();
    }

    private static List<String> differences(Site site, World world) {
        List<String> mismatches = new ArrayList<>();
        for (NodeId owner : world.allNodes()) {
            if (!site.exchange(owner).isInSync()) {
                mismatches.add(
                        owner + " is not in sync: " + site.exchange(owner).status(0));
            }
            for (NodeId peer : world.allNodes()) {
                if (!owner.equals(peer)) {
                    compare(site, owner, peer, mismatches);
                }
            }
        }
        flowOwners(site, world.allNodes()).stream()
                .filter(owners -> owners.size() != 1)
                .forEach(owners -> mismatches.add("a connection is owned by " + owners));
        return mismatches;
    }

    private static void compare(Site site, NodeId owner, NodeId peer, List<String> mismatches) {
        ModelTables ownerTables = site.tables(owner);
        ModelTables peerTables = site.tables(peer);
        ownerTables.own.forEach((key, ownFlow) -> {
            ReplicaFlow replica = peerTables.replicas.get(key);
            boolean peerOwnsFlow = peerTables.own.containsKey(key);
            if (!peerOwnsFlow
                    && site.supports(peer, ownFlow.route())
                    && (replica == null || !replica.route().equals(ownFlow.route()))) {
                mismatches.add(key.client() + " of " + owner + " is not replicated on " + peer + "; found " + replica);
            }
        });
        for (Map.Entry<Key, ReplicaFlow> replica : peerTables.replicas.entrySet()) {
            if (replica.getValue().owner().equals(owner) && !ownerTables.own.containsKey(replica.getKey())) {
                mismatches.add(replica.getKey().client() + " is replicated on " + peer + " for " + owner
                        + ", which does not own it");
            }
        }
    }
}
