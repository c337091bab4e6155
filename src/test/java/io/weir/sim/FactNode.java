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
import io.weir.engine.loop.FoldingNode;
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

/**
 * A simulated node. It runs the production code that selects targets and that shares their state with peers. Health
 * checks and connections are simulated. After each simulation step, the node asserts that its local target state
 * matches the shared state.
 */
final class FactNode implements Process {

    static final Duration PUSH_PULL = Duration.ofSeconds(2);
    private static final long CHECK_EVERY_MS = 1_000;
    private static final long COUNT_EVERY_MS = 500;

    /** The maximum time until a surviving node takes over the connections of a dead peer. */
    private static final int CLAIM_WITHIN_MS = 6_000;

    private final Host host;
    private final FactPlan plan;
    private final FactExchange exchange;
    private final FoldingNode engine;
    private final FactInvariants invariants;
    private final List<Command> commands = new ArrayList<>();
    private final Map<ProxyTarget, HealthTrack> tracks = new TreeMap<>();
    private final Map<ProxyTarget, HealthTrack.Status> lastReported = new HashMap<>();
    private final Map<ProxyTarget, Long> connections = new TreeMap<>();
    private final Map<NodeId, Long> claims = new TreeMap<>();
    private Map<ProxyTarget, SharedFact.Health> reported = Map.of();
    private Desired desired;
    private Sync sync;
    private long nextCheck;
    private long nextCount;
    private boolean hasMail;

    private Map<ProxyTarget, Set<NodeId>> elsewhere = Map.of();

    FactNode(Host host, FactPlan plan) {
        this.host = host;
        this.plan = plan;
        this.invariants = new FactInvariants(this, host.id(), plan.world());
        this.desired = plan.desired(host.id());
        this.sync = plan.sync(host.id());
        this.engine = new FoldingNode(new Outbox() {
            @Override
            public void decided(List<Decision> decisions) {
                exchange().decided(decisions, readClock());
            }

            @Override
            public void forced(Map<ProxyTarget, Optional<Boolean>> overrides) {
                exchange().forced(overrides, readClock());
            }

            @Override
            public void counted(Map<ProxyTarget, Long> remaining) {
                exchange().drains().counted(remaining);
            }
        });
        this.exchange = new FactExchange(
                host.id(),
                sync,
                PUSH_PULL,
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
                new EngineFactListener(host.id(), NodeId::name, this::report, OwnChecks::new),
                host.random(),
                readClock());
    }

    private void report(ClusterUpdate update) {
        hasMail = true;
        engine.report(update);
    }

    FactExchange exchange() {
        return exchange;
    }

    FoldingNode engine() {
        return engine;
    }

    Map<ProxyTarget, Long> connections() {
        return Map.copyOf(connections);
    }

    long connections(ProxyTarget target) {
        return connections.getOrDefault(target, 0L);
    }

    void carry(ProxyTarget target, long more) {
        connections.merge(target, more, Long::sum);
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
        return new ClockReading(host.now(), host.wall());
    }

    @Override
    public void started() {
        plan.succeed(host.id(), this).ifPresent(this::restore);
        configure();
    }

    /** Restores the state that this node's previous process stored. */
    private void restore(FactNode earlier) {
        Conditions before = earlier.engine.conditions();
        Map<ProxyTarget, Drain> drains = new HashMap<>(before.drains());
        drains.values().removeIf(drain -> !drain.withholdsWeight());
        drains.replaceAll(
                (_, drain) -> Drain.start(new Drain.Event.Start(drain.course().timeout(), 0), host.now()));
        Conditions stored = Conditions.NONE.withDrains(drains).withForced(before.forced());
        engine.restore(new Event.Restored(stored, Map.of(), Map.of(), Map.of(), Set.of()));
        exchange.restore(earlier.exchange.persistentFacts(), stored, Set.of(), readClock());
    }

    private void configure() {
        desired = plan.desired(host.id());
        Set<ProxyTarget> targets = plan.targets(host.id());
        engine.apply(desired);
        tracks.keySet().retainAll(targets);
        lastReported.keySet().retainAll(targets);
        targets.forEach(target -> tracks.computeIfAbsent(target, _ -> HealthTrack.of(FactPlan.CHECK)));
        exchange.configured(targets, readClock());
        exchange.checks(targets.stream().collect(Collectors.toMap(target -> target, _ -> FactPlan.CHECK)), readClock());
        turn();
    }

    @Override
    public void tick() {
        if (!desired.equals(plan.desired(host.id()))) {
            configure();
        }
        if (!sync.equals(plan.sync(host.id()))) {
            share();
        }
        check();
        claim();
        serve();
        turn();
        exchange.tick(readClock());
    }

    private void share() {
        sync = plan.sync(host.id());
        exchange.share(sync, engine::conditions, readClock());
        runIfUpdated();
    }

    private boolean shares(Kind kind) {
        return switch (kind) {
            case HEALTH, FORCED -> sync.health();
            case CIRCUIT -> sync.circuitBreaker();
            case DRAIN -> sync.drain();
        };
    }

    private void turn() {
        boolean counts = host.now() >= nextCount;
        nextCount = counts ? host.now() + COUNT_EVERY_MS : nextCount;
        engine.turn(
                List.copyOf(commands), counts ? Optional.of(Map.copyOf(connections)) : Optional.empty(), host.now());
        commands.clear();
        while (hasMail) {
            hasMail = false;
            engine.turn(List.of(), Optional.empty(), host.now());
        }
        invariants.checkConsistency(tracks.keySet());
        checkReported();
    }

    /**
     * Schedules a local health check when a peer reports a new target failure. Until that check has run, this node
     * believes the peer, as a real node does.
     */
    private void checkReported() {
        Map<ProxyTarget, SharedFact.Health> failures = engine.checks().awaitingCheck();
        failures.forEach((target, failure) -> {
            if (!failure.equals(reported.get(target))) {
                new OwnChecks().checkAnew(Set.of(target));
                nextCheck = host.now();
            }
        });
        reported = failures;
    }

    private void check() {
        if (host.now() < nextCheck) {
            return;
        }
        nextCheck = host.now() + CHECK_EVERY_MS;
        tracks.replaceAll((target, track) -> {
            if (elsewhere.containsKey(target) && engine.checks().isUndisputed(target)) {
                return track;
            }
            boolean good = plan.reaches(host.id(), target);
            HealthTrack after = track.after(good, host.now());
            if (!good) {
                invariants.recordFailure(target);
                engine.report(new Event.ChecksFailed(Map.of(target, 1L)));
            }
            if (after.status() != lastReported.getOrDefault(target, HealthTrack.Status.UNKNOWN)) {
                lastReported.put(target, after.status());
                String error = after.mayServe() ? "" : "connection refused";
                engine.report(new Event.HealthChanged(
                        Map.of(target, Optional.of(new Event.HealthChanged.Checked(after.status(), error)))));
            }
            return after;
        });
    }

    private final class OwnChecks implements LocalChecks {
        @Override
        public void checkAnew(Set<ProxyTarget> targets) {
            targets.forEach(target -> {
                tracks.computeIfPresent(target, (_, _) -> HealthTrack.of(FactPlan.CHECK));
                lastReported.remove(target);
            });
        }

        @Override
        public void checkedElsewhere(Map<ProxyTarget, Set<NodeId>> targets) {
            elsewhere = targets;
        }
    }

    boolean isHealthy(ProxyTarget target) {
        return Optional.ofNullable(engine.conditions().health().get(target))
                .filter(found -> found.status() == HealthTrack.Status.HEALTHY)
                .isPresent();
    }

    /** Whether this node is responsible for running the target's health checks. */
    boolean checks(ProxyTarget target) {
        return !elsewhere.containsKey(target);
    }

    /**
     * Randomly closes and opens simulated connections to each target. A connection is opened only if the target is in
     * service, and only after this node has fetched the target state from its peers.
     */
    private void serve() {
        for (ProxyTarget target : tracks.keySet()) {
            if (host.random().nextInt(4) == 0) {
                connections.computeIfPresent(target, (_, count) -> Math.max(0, count - 1));
            } else if (exchange.isReady()
                    && engine.serves(target)
                    && host.random().nextInt(4) == 0) {
                invariants.checkNewConnection(target);
                connections.merge(target, 1L, Long::sum);
            }
        }
    }

    private void claim() {
        claims.entrySet().removeIf(claim -> {
            boolean isDue = host.now() >= claim.getValue();
            if (isDue) {
                plan.claim(claim.getKey()).forEach(this::carry);
            }
            return isDue;
        });
    }

    /** Whether the target is unhealthy in the state shared by the cluster, regardless of this node's own checks. */
    boolean knowsFailure(ProxyTarget target) {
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
    public void up(NodeId peer) {
        exchange.up(peer, readClock());
        runIfUpdated();
    }

    @Override
    public void dead(NodeId peer, Set<NodeId> survivors) {
        exchange.died(peer, readClock());
        if (survivors.stream().noneMatch(other -> other.compareTo(host.id()) < 0)) {
            claims.put(peer, host.now() + host.random().nextInt(CLAIM_WITHIN_MS));
        }
        runIfUpdated();
    }

    @Override
    public void gossiped(byte[] frame) {
        exchange.gossiped(frame, readClock());
        runIfUpdated();
    }

    @Override
    public void received(NodeId from, Lane lane, byte[] frame) {
        exchange.received(from, frame, readClock());
        runIfUpdated();
    }

    private void runIfUpdated() {
        if (hasMail) {
            turn();
        }
    }
}
