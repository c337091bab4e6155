package io.weir.sim;

import io.weir.model.CircuitBreaker;
import io.weir.model.Cluster.Sync;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.Listen;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Target;
import io.weir.testing.SettingsWithHealthChecks;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;

/** The simulated environment: which nodes can reach which targets, and how each node is configured. */
final class FactEnvironment {

    static final HealthCheck CHECK = new HealthCheck(
            HealthCheck.Type.TCP,
            "/",
            Duration.ofSeconds(1),
            Duration.ofMillis(500),
            2,
            2,
            List.of(200),
            Optional.empty(),
            Optional.empty(),
            false);

    private static final CircuitBreaker BREAKER =
            new CircuitBreaker(true, 4, 0.5, 1, Duration.ofSeconds(2), 2, Duration.ofSeconds(10));

    static final List<ProxyTarget> TARGETS = List.of(target(1), target(2), target(3));

    private static final Desired ALL = desired(TARGETS);
    private static final Desired WITHOUT_THE_LAST = desired(TARGETS.subList(0, 2));

    private final World world;
    private final OptionalInt checkers;
    private final Set<Path> unreachable = new HashSet<>();
    private final Map<NodeId, Desired> configurations = new HashMap<>();
    private final Map<NodeId, Sync> sharing = new HashMap<>();
    private final Map<NodeId, Map<ProxyTarget, Long>> orphans = new HashMap<>();

    private final Map<NodeId, FactNode> processes = new HashMap<>();

    private record Path(NodeId node, ProxyTarget target) {}

    /** @param checkers the number of nodes that run each target's health checks, or empty if all nodes run them */
    FactEnvironment(World world, OptionalInt checkers) {
        this.world = world;
        this.checkers = checkers;
    }

    Sync sync(NodeId node) {
        return sharing.getOrDefault(node, new Sync(true, true, true, true, checkers));
    }

    /** Sets which kinds of target state a node shares with its peers. */
    void setSharing(NodeId node, boolean health, boolean circuits, boolean drains) {
        sharing.put(node, new Sync(health, circuits, drains, true, health ? checkers : OptionalInt.empty()));
    }

    private static ProxyTarget target(int lastOctet) {
        return new ProxyTarget("web", Endpoint.of("10.0.0." + lastOctet, 80));
    }

    private static Desired desired(List<ProxyTarget> targets) {
        List<Target> members = targets.stream()
                .map(target ->
                        Target.of(target.endpoint(), target.equals(target(1)) ? 100 - 30 * (targets.size() - 1) : 30))
                .toList();
        Proxy proxy = new Proxy(
                "web",
                new Listen(List.of("eth0"), 80, Optional.empty(), Set.of(Protocol.TCP)),
                new Group(members),
                List.of(),
                List.of(),
                false,
                Optional.of(BREAKER));
        return new Desired(List.of(proxy), SettingsWithHealthChecks.of(CHECK));
    }

    /**
     * Registers a node's new process after a restart. Returns the old process, so that the caller can restore the saved
     * state from it.
     */
    Optional<FactNode> replaceProcess(NodeId node, FactNode process) {
        return Optional.ofNullable(processes.put(node, process));
    }

    World world() {
        return world;
    }

    boolean canReach(NodeId node, ProxyTarget target) {
        return !unreachable.contains(new Path(node, target));
    }

    void toggleReachability(NodeId node, ProxyTarget target) {
        Path path = new Path(node, target);
        if (!unreachable.remove(path)) {
            unreachable.add(path);
        }
    }

    /** Makes the target fail or recover for all nodes. */
    void setFailing(ProxyTarget target, boolean fails) {
        for (NodeId node : world.allNodes()) {
            Path path = new Path(node, target);
            if (fails) {
                unreachable.add(path);
            } else {
                unreachable.remove(path);
            }
        }
    }

    /** Configures a node with all targets, or with all but the last if {@code allTargets} is false. */
    void configure(NodeId node, boolean allTargets) {
        configurations.put(node, allTargets ? ALL : WITHOUT_THE_LAST);
    }

    Desired desired(NodeId node) {
        return configurations.getOrDefault(node, ALL);
    }

    Set<ProxyTarget> targets(NodeId node) {
        return desired(node) == ALL ? new TreeSet<>(TARGETS) : new TreeSet<>(TARGETS.subList(0, 2));
    }

    /** Records a dead node's connection count per target. The counts are kept until another node takes over. */
    void addOrphans(NodeId dead, Map<ProxyTarget, Long> connections) {
        orphans.put(dead, connections);
    }

    /** Simulates a takeover: removes a dead node's connection counts and returns them. */
    Map<ProxyTarget, Long> claim(NodeId dead) {
        return Optional.ofNullable(orphans.remove(dead)).orElse(Map.of());
    }

    /** Counts a target's orphaned connections: their node has died, and no other node has taken them over yet. */
    long orphans(ProxyTarget target) {
        return orphans.values().stream()
                .mapToLong(connections -> connections.getOrDefault(target, 0L))
                .sum();
    }

    /** Makes all targets reachable, and gives all nodes the same configuration with all state sharing enabled. */
    void reset() {
        sharing.clear();
        unreachable.clear();
        configurations.clear();
    }
}
