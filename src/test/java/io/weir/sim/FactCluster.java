package io.weir.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.facts.FactKey;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.SharedFact;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;

/**
 * A simulated cluster whose nodes share facts: the health, drain and circuit breaker state of targets. It can assert
 * that all nodes agree with each other and with the real state of the targets.
 */
final class FactCluster {

    private static final int TICK_MS = 150;

    /**
     * The time allowed for all nodes to converge. It covers two periodic state exchanges, plus the time to reconnect,
     * to detect dead nodes and to retry open circuit breakers.
     */
    private static final long CONVERGENCE_TIMEOUT_MS = 2 * FactNode.PUSH_PULL_INTERVAL.toMillis() + 14_000;

    private final World world;
    private final FactEnvironment environment;

    FactCluster(Random random, int nodes) {
        this(random, nodes, OptionalInt.empty());
    }

    /** @param checkers how many nodes check each target */
    FactCluster(Random random, int nodes, OptionalInt checkers) {
        world = Seed.isGiven() ? new World(random, TICK_MS).traced() : new World(random, TICK_MS);
        environment = new FactEnvironment(world, checkers);
        for (int i = 1; i <= nodes; i++) {
            world.add(new NodeId("lb-" + i), host -> new FactNode(host, environment));
        }
    }

    World world() {
        return world;
    }

    FactEnvironment environment() {
        return environment;
    }

    /** Returns the running nodes that run health checks for the target. */
    List<NodeId> checkers(ProxyTarget target) {
        return world.running().stream().filter(id -> node(id).isChecker(target)).toList();
    }

    List<FactNode> nodes() {
        List<FactNode> nodes = new ArrayList<>();
        world.running().forEach(id -> nodes.add(node(id)));
        return nodes;
    }

    FactNode node(NodeId id) {
        return (FactNode) world.process(id).orElseThrow();
    }

    NodeId randomNode() {
        List<NodeId> all = List.copyOf(world.allNodes());
        return all.get(world.random().nextInt(all.size()));
    }

    ProxyTarget randomTarget() {
        return FactEnvironment.TARGETS.get(world.random().nextInt(FactEnvironment.TARGETS.size()));
    }

    /** Runs a random action on a random node. */
    void runRandomAction() {
        NodeId id = randomNode();
        ProxyTarget target = randomTarget();
        Optional<String> proxy = Optional.of(target.proxy());
        switch (world.random().nextInt(9)) {
            case 0, 1 ->
                command(id, new Event.StartDrain(proxy, target.endpoint(), Optional.of(Duration.ofSeconds(5))));
            case 2, 3 -> command(id, new Event.Undrain(proxy, target.endpoint()));
            case 4 -> command(id, new Event.ForceCircuit(proxy, target.endpoint(), CircuitAction.OPEN));
            case 5 -> command(id, new Event.ForceCircuit(proxy, target.endpoint(), CircuitAction.CLOSE));
            case 6 -> environment.toggleReachability(id, target);
            case 7 ->
                command(
                        id,
                        new Event.ForceHealth(
                                target.proxy(),
                                target.endpoint(),
                                Optional.of(world.random().nextBoolean())
                                        .filter(_ -> world.random().nextInt(3) > 0)));
            default -> environment.configure(id, world.random().nextBoolean());
        }
    }

    /** Kills a node, and leaves its connections for the other nodes to take over. */
    void kill(NodeId id) {
        environment.addOrphans(id, node(id).connections());
        world.kill(id);
    }

    void command(NodeId id, Event.Command command) {
        world.trace(() -> id + ": " + command);
        world.process(id).ifPresent(node -> ((FactNode) node).command(command));
    }

    /** Stops injecting faults, and runs the simulation until all nodes agree or a timeout expires. */
    void settle() {
        environment.reset();
        world.healAndRun(3_000);
        for (long remainingMs = CONVERGENCE_TIMEOUT_MS - 3_000;
                remainingMs > 0 && !hasConverged();
                remainingMs -= 500) {
            world.run(500);
        }
    }

    private boolean hasConverged() {
        Map<FactKey, SharedFact> facts = nodes().getFirst().exchange().facts();
        return nodes().stream()
                .allMatch(node ->
                        node.exchange().isReady() && node.exchange().facts().equals(facts));
    }

    /** Makes a target unreachable from the first {@code nodeCount} nodes, and returns the id of the first node. */
    NodeId makeUnreachable(ProxyTarget target, int nodeCount) {
        world.run(5_000);
        List<NodeId> all = List.copyOf(world.allNodes());
        all.subList(0, nodeCount).forEach(node -> environment.toggleReachability(node, target));
        world.run(3_500);
        assertThat(all).allMatch(id -> node(id).engine().isInService(target) == all.indexOf(id) >= nodeCount);
        return all.getFirst();
    }

    /** Drains the target with a timeout that is longer than any connection's lifetime. */
    void drain(NodeId node, ProxyTarget target) {
        command(node, new Event.StartDrain(Optional.empty(), target.endpoint(), Optional.of(Duration.ofMinutes(5))));
    }

    /**
     * Runs the simulation for {@code steps} × 100 ms. Asserts that no node reports the drain as complete while the
     * target still has connections.
     */
    void watchDrain(ProxyTarget target, int steps) {
        for (int i = 0; i < steps; i++) {
            world.run(100);
            assertNoEarlyCompletion(target);
        }
    }

    void assertAllHaveCompletedDrain(ProxyTarget target) {
        assertThat(nodes())
                .allSatisfy(node ->
                        assertThat(node.engine().hasCompletedDrain(target)).isTrue());
    }

    private void assertNoEarlyCompletion(ProxyTarget target) {
        boolean isCompleted = nodes().stream().anyMatch(node -> node.engine().hasCompletedDrain(target));
        long openConnections = environment.orphans(target)
                + nodes().stream().mapToLong(node -> node.connections(target)).sum();
        assertThat(isCompleted && openConnections > 0)
                .as("%d connections left%s", openConnections, world.history())
                .isFalse();
    }

    void assertAllAgree() {
        Map<FactKey, SharedFact> facts = nodes().getFirst().exchange().facts();
        for (FactNode node : nodes()) {
            assertThat(node.exchange().facts()).as("facts%s", world.history()).isEqualTo(facts);
            assertThat(node.exchange().isReady()).isTrue();
            for (ProxyTarget target : FactEnvironment.TARGETS) {
                assertThat(node.engine().conditions().isDrained(target))
                        .as("drain of %s%s", target, world.history())
                        .isEqualTo(nodes().getFirst().engine().conditions().isDrained(target));
            }
            assertThat(node.engine().conditions().forced())
                    .as("forced health%s", world.history())
                    .isEqualTo(nodes().getFirst().engine().conditions().forced());
        }
    }
}
