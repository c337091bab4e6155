package io.weir.sim;

import io.weir.cluster.facts.ClockReading;
import io.weir.cluster.facts.EngineFactListener;
import io.weir.cluster.facts.FactExchange;
import io.weir.cluster.facts.FactKey;
import io.weir.cluster.facts.FactNetwork;
import io.weir.cluster.facts.LocalChecks;
import io.weir.engine.Conditions;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.Command;
import io.weir.engine.loop.LightweightEngine;
import io.weir.engine.loop.Outbox;
import io.weir.model.Cluster.Sync;
import io.weir.model.Desired;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.Drain;
import io.weir.policy.HealthTrack;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** A simulated node that runs the real code for sharing target state with peers. */
final class FactNode implements Process {

    static final Duration PUSH_PULL_INTERVAL = Duration.ofSeconds(2);
    private static final long CHECK_INTERVAL_MS = 1_000;
    private static final long COUNT_INTERVAL_MS = 500;

    /** The maximum time until a surviving node takes over the connections of a dead peer. */
    private static final int MAX_CLAIM_DELAY_MS = 6_000;

    private final Host host;
    private final FactEnvironment environment;
    private final FactExchange exchange;
    private final LightweightEngine engine;
    private final FactInvariants invariants;
    private final List<Command> commands = new ArrayList<>();
    private final Map<ProxyTarget, HealthTrack> tracks = new TreeMap<>();
    private final Map<ProxyTarget, HealthTrack.Status> lastReported = new HashMap<>();
    private final Map<ProxyTarget, Long> connections = new TreeMap<>();
    private final Map<NodeId, Long> claimTimes = new TreeMap<>();
    private Map<ProxyTarget, SharedFact.Health> peerFailures = Map.of();
    private Desired desired;
    private Sync sync;
    private long nextCheckMs;
    private long nextCountMs;
    private boolean hasUpdates;

    private Map<ProxyTarget, Set<NodeId>> checkedByPeers = Map.of();

    FactNode(Host host, FactEnvironment environment) {
        this.host = host;
        this.environment = environment;
        this.invariants = new FactInvariants(this, host.id(), environment.world());
        this.desired = environment.desired(host.id());
        this.sync = environment.sync(host.id());
        this.engine = new LightweightEngine(new Outbox() {
            @Override
            public void sendDecisions(List<Decision> decisions) {
                exchange().onDecisions(decisions, readClock());
            }

            @Override
            public void sendOverrides(Map<ProxyTarget, Optional<Boolean>> overrides) {
                exchange().onOverrides(overrides, readClock());
            }

            @Override
            public void sendDrainCounts(Map<ProxyTarget, Long> remaining) {
                exchange().drains().publishCounts(remaining);
            }
        });
        this.exchange = new FactExchange(
                host.id(),
                sync,
                PUSH_PULL_INTERVAL,
                new FactNetwork() {
                    @Override
                    public void gossip(byte[] frame) {
                        host.gossip(frame);
                    }

                    @Override
                    public boolean send(NodeId peer, byte[] frame) {
                        return host.offer(peer, Lane.FACTS, frame);
                    }
                },
                new EngineFactListener(host.id(), NodeId::name, this::report, SimulatedChecks::new),
                host.random(),
                readClock());
    }

    private void report(ClusterUpdate update) {
        hasUpdates = true;
        engine.report(update);
    }

    FactExchange exchange() {
        return exchange;
    }

    LightweightEngine engine() {
        return engine;
    }

    Map<ProxyTarget, Long> connections() {
        return Map.copyOf(connections);
    }

    long connections(ProxyTarget target) {
        return connections.getOrDefault(target, 0L);
    }

    void addConnections(ProxyTarget target, long added) {
        connections.merge(target, added, Long::sum);
    }

    /** Queues an operator's command on this node. */
    void command(Command command) {
        commands.add(command);
    }

    /** Broadcasts an operator's decision to all peers. */
    void broadcast(Decision decision) {
        invariants.require(exchange.broadcast(decision, readClock()), "an operator's decision is broadcast", decision);
        runIfUpdated();
    }

    private ClockReading readClock() {
        return new ClockReading(host.now(), host.wallMillis());
    }

    @Override
    public void onStart() {
        environment.replaceProcess(host.id(), this).ifPresent(this::restore);
        configure();
    }

    /** Restores the state that this node's previous process stored. */
    private void restore(FactNode previous) {
        Conditions before = previous.engine.conditions();
        Map<ProxyTarget, Drain> drains = new HashMap<>(before.drains());
        drains.values().removeIf(drain -> !drain.withholdsWeight());
        drains.replaceAll(
                (_, drain) -> Drain.start(new Drain.Event.Start(drain.course().timeout(), 0), host.now()));
        Conditions stored = Conditions.NONE.withDrains(drains).withForced(before.forced());
        engine.restore(new Event.Restored(stored, Map.of(), Map.of(), Map.of(), Set.of()));
        exchange.restore(previous.exchange.persistentFacts(), stored, Set.of(), readClock());
    }

    private void configure() {
        desired = environment.desired(host.id());
        Set<ProxyTarget> targets = environment.targets(host.id());
        engine.apply(desired);
        tracks.keySet().retainAll(targets);
        lastReported.keySet().retainAll(targets);
        targets.forEach(target -> tracks.computeIfAbsent(target, _ -> HealthTrack.of(FactEnvironment.CHECK)));
        exchange.setTargets(targets, readClock());
        exchange.setChecks(
                targets.stream().collect(Collectors.toMap(target -> target, _ -> FactEnvironment.CHECK)), readClock());
        runEngine();
    }

    @Override
    public void tick() {
        if (!desired.equals(environment.desired(host.id()))) {
            configure();
        }
        if (!sync.equals(environment.sync(host.id()))) {
            updateSharing();
        }
        runHealthChecks();
        claim();
        simulateTraffic();
        runEngine();
        exchange.tick(readClock());
    }

    private void updateSharing() {
        sync = environment.sync(host.id());
        exchange.setSharing(sync, engine::conditions, readClock());
        runIfUpdated();
    }

    private boolean shares(Kind kind) {
        return switch (kind) {
            case HEALTH, FORCED -> sync.health();
            case CIRCUIT -> sync.circuitBreaker();
            case DRAIN -> sync.drain();
        };
    }

    private void runEngine() {
        boolean isCountDue = host.now() >= nextCountMs;
        nextCountMs = isCountDue ? host.now() + COUNT_INTERVAL_MS : nextCountMs;
        engine.runOnce(
                List.copyOf(commands),
                isCountDue ? Optional.of(Map.copyOf(connections)) : Optional.empty(),
                host.now());
        commands.clear();
        while (hasUpdates) {
            hasUpdates = false;
            engine.runOnce(List.of(), Optional.empty(), host.now());
        }
        invariants.checkConsistency(tracks.keySet());
        verifyPeerFailures();
    }

    /** When a peer reports a new failure, schedules our own health check to confirm it. */
    private void verifyPeerFailures() {
        Map<ProxyTarget, SharedFact.Health> failures = engine.checks().awaitingCheck();
        failures.forEach((target, failure) -> {
            if (!failure.equals(peerFailures.get(target))) {
                new SimulatedChecks().recheck(Set.of(target));
                nextCheckMs = host.now();
            }
        });
        peerFailures = failures;
    }

    private void runHealthChecks() {
        if (host.now() < nextCheckMs) {
            return;
        }
        nextCheckMs = host.now() + CHECK_INTERVAL_MS;
        tracks.replaceAll((target, track) -> {
            if (checkedByPeers.containsKey(target) && engine.checks().isUndisputed(target)) {
                return track;
            }
            boolean passed = environment.canReach(host.id(), target);
            HealthTrack after = track.after(passed, host.now());
            if (!passed) {
                invariants.recordFailure(target);
                engine.report(new Event.ChecksFailed(Map.of(target, 1L)));
            }
            if (after.status() != lastReported.getOrDefault(target, HealthTrack.Status.UNKNOWN)) {
                lastReported.put(target, after.status());
                String error = after.mayServe() ? "" : "connection refused";
                engine.report(new Event.HealthChanged(
                        Map.of(target, Optional.of(new Event.HealthChanged.Result(after.status(), error)))));
            }
            return after;
        });
    }

    private final class SimulatedChecks implements LocalChecks {
        @Override
        public void recheck(Set<ProxyTarget> targets) {
            targets.forEach(target -> {
                tracks.computeIfPresent(target, (_, _) -> HealthTrack.of(FactEnvironment.CHECK));
                lastReported.remove(target);
            });
        }

        @Override
        public void setRemoteCheckers(Map<ProxyTarget, Set<NodeId>> targets) {
            checkedByPeers = targets;
        }
    }

    boolean isHealthy(ProxyTarget target) {
        return Optional.ofNullable(engine.conditions().health().get(target))
                .filter(health -> health.status() == HealthTrack.Status.HEALTHY)
                .isPresent();
    }

    /** Whether this node is responsible for running the target's health checks. */
    boolean isChecker(ProxyTarget target) {
        return !checkedByPeers.containsKey(target);
    }

    /** Opens and closes simulated connections at random. */
    private void simulateTraffic() {
        for (ProxyTarget target : tracks.keySet()) {
            if (host.random().nextInt(4) == 0) {
                connections.computeIfPresent(target, (_, count) -> Math.max(0, count - 1));
            } else if (exchange.isReady()
                    && engine.isInService(target)
                    && host.random().nextInt(4) == 0) {
                invariants.checkNewConnection(target);
                connections.merge(target, 1L, Long::sum);
            }
        }
    }

    private void claim() {
        claimTimes.entrySet().removeIf(claim -> {
            boolean isDue = host.now() >= claim.getValue();
            if (isDue) {
                environment.claim(claim.getKey()).forEach(this::addConnections);
            }
            return isDue;
        });
    }

    /** Whether the target is unhealthy in the state shared by the cluster, regardless of this node's own checks. */
    boolean hasSharedFailure(ProxyTarget target) {
        return fact(target, Kind.HEALTH)
                .filter(fact -> !((SharedFact.Health) fact).healthy())
                .isPresent();
    }

    /**
     * Returns a target's shared state, such as its health. Returns empty if this node has disabled sharing for {@code
     * kind}.
     */
    Optional<SharedFact> fact(ProxyTarget target, Kind kind) {
        return exchange.fact(new FactKey(target, kind)).filter(_ -> shares(kind));
    }

    @Override
    public void onPeerUp(NodeId peer) {
        exchange.peerUp(peer, readClock());
        runIfUpdated();
    }

    @Override
    public void onPeerDead(NodeId peer, Set<NodeId> survivors) {
        exchange.peerDied(peer, readClock());
        if (survivors.stream().noneMatch(other -> other.compareTo(host.id()) < 0)) {
            claimTimes.put(peer, host.now() + host.random().nextInt(MAX_CLAIM_DELAY_MS));
        }
        runIfUpdated();
    }

    @Override
    public void onGossip(byte[] frame) {
        exchange.onGossip(frame, readClock());
        runIfUpdated();
    }

    @Override
    public void onFrame(NodeId from, Lane lane, byte[] frame) {
        exchange.onFrame(from, frame, readClock());
        runIfUpdated();
    }

    private void runIfUpdated() {
        if (hasUpdates) {
            runEngine();
        }
    }
}
