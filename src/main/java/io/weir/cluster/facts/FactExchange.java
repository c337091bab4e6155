package io.weir.cluster.facts;

import io.weir.cluster.facts.FactFrame.AgedFact;
import io.weir.engine.Conditions;
import io.weir.model.Cluster.Sync;
import io.weir.model.HealthCheck;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.FactCounts;
import io.weir.policy.HybridClock;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * Keeps the facts of all nodes equal: decides which facts hold here, and when the {@link FactSender} tells peers. Facts about
 * targets that are not configured here are kept for other nodes. Not thread-safe.
 */
public final class FactExchange {

    /** An answer that comes sooner may belong to an earlier digest. */
    private static final long ANSWER_MS = 1_000;

    private final NodeId self;
    private final SharedKinds shared;
    private final long interval;
    private final FactSender sender;
    private final FactListener listener;
    private final FactStore store;
    private final LocalDecisions local;
    private final DrainWait drains;
    private final HealthTrust trust;
    private final HealthConflicts conflicts;
    private final FactPeers peers;
    private final FactCounters counters = new FactCounters();
    private long nextExchange;

    /** When a node that shares health again repeats its failed checks, at the earliest. */
    private long repeatFailuresAt = Long.MAX_VALUE;

    /** @param interval time between two digest comparisons */
    public FactExchange(
            NodeId self,
            Sync sync,
            Duration interval,
            FactNetwork network,
            FactListener listener,
            RandomGenerator random,
            ClockReading start) {
        this.self = self;
        this.shared = new SharedKinds(sync);
        this.interval = interval.toMillis();
        this.listener = listener;
        this.peers = new FactPeers(start.now());
        this.store = new FactStore(interval);
        this.local = new LocalDecisions(self);
        this.trust = new HealthTrust(
                new CheckAssignment(self, sync.checkers()), sync.health(), peers, store, local, listener);
        this.sender = new FactSender(network, random, peers, store, shared, trust, counters);
        this.conflicts = new HealthConflicts(store, local, trust);
        this.drains = new DrainWait(shared.contains(Kind.DRAIN), sync.conntrack(), network, listener);

        this.nextExchange = start.now() + random.nextLong(this.interval);
    }

    /**
     * Takes what an earlier process has stored, before anything else. The facts keep their times, so what peers have decided
     * since wins. The engine gets them with the first {@link #configured}.
     *
     * @param draining the peers that drains waited for
     */
    public void restore(
            Map<FactKey, SharedFact> stored, Conditions conditions, Set<NodeId> draining, ClockReading clock) {
        Map<FactKey, SharedFact> facts = CurrentDecisions.asOldestFacts(conditions, self);
        facts.putAll(stored);
        facts.keySet().removeIf(key -> !shared.contains(key.kind()));
        store.configured(facts.keySet().stream().map(FactKey::target).collect(Collectors.toSet()), clock.now());
        facts.forEach((key, fact) -> {
            store.put(key, fact, 0, clock.now());
            follow(key, fact);
        });
        store.configured(Set.of(), clock.now());
        drains.restore(draining, conditions, clock.now());
    }

    /** The facts that must outlive this process. Health is checked again instead. */
    public Map<FactKey, SharedFact> lasting() {
        return store.facts(key -> key.kind() != Kind.HEALTH && shared.contains(key.kind()));
    }

    /** Sets the targets that are configured here. */
    public void configured(Set<ProxyTarget> targets, ClockReading clock) {
        Map<FactKey, SharedFact> joined = store.configured(targets, clock.now());
        decided(local.withdrawn(target -> !targets.contains(target)), clock);
        learned(joined);
    }

    /** Starts the time after which a node without peers counts as ready. */
    public void start(ClockReading clock) {
        peers.start(clock.now());
    }

    /** Takes this node's decisions and shares those that are new to the cluster and of a shared kind. */
    public void decided(List<Decision> decisions, ClockReading clock) {
        Set<FactKey> keys = new TreeSet<>();
        Map<FactKey, SharedFact> standing = new TreeMap<>();
        for (Decision decision : decisions) {
            FactKey key = new FactKey(decision.target(), decision.kind());
            if (shared.contains(key.kind())) {
                local.toFact(decision, store.get(key), trust::isTrusted, reportsHealthy(), clock.wall())
                        .filter(fact -> trust.mayShare(decision) && put(key, fact, clock))
                        .ifPresent(_ -> keys.add(key));
                store.get(key).ifPresent(fact -> standing.put(key, fact));
            }
        }
        publish(keys, clock);
        learned(standing); // also for facts that were not shared: the cluster's fact may differ from the decision
    }

    /** Shares the operator's overrides of health; an empty one is a release. */
    public void forced(Map<ProxyTarget, Optional<Boolean>> overrides, ClockReading clock) {
        if (!shared.contains(Kind.FORCED)) {
            return;
        }
        Map<FactKey, SharedFact> facts = new TreeMap<>();
        new TreeMap<>(overrides).forEach((target, healthy) -> {
            FactKey key = new FactKey(target, Kind.FORCED);
            facts.put(key, local.stampForced(healthy, store.get(key), clock.wall()));
        });
        facts.entrySet().removeIf(entry -> !put(entry.getKey(), entry.getValue(), clock));
        publish(facts.keySet(), clock);
        learned(facts); // replaces an older fact that may be on its way to the engine
    }

    /** @return false if there is no room for a fact about a target that is not configured here */
    private boolean put(FactKey key, SharedFact fact, ClockReading clock) {
        return counters.count(store.put(key, fact, 0, clock.now())) != FactStore.Outcome.NO_ROOM;
    }

    /**
     * Shares an operator's decision. It overrides all facts and checks, on this node too.
     *
     * @return false if this kind is not shared, or if there is no room for facts about targets that are not configured
     *     here
     */
    public boolean broadcast(Decision decision, ClockReading clock) {
        FactKey key = new FactKey(decision.target(), decision.kind());
        if (!shared.contains(key.kind())) {
            return false;
        }
        boolean taken = put(key, local.stampManual(decision, store.get(key), clock.wall()), clock);
        if (taken) {
            publish(Set.of(key), clock);
            learned(Map.of(key, store.get(key).orElseThrow()));
        }
        return taken;
    }

    private void publish(Set<FactKey> keys, ClockReading clock) {
        keys.forEach(key -> follow(key, store.get(key).orElseThrow()));
        sender.spread(keys, clock);
    }

    /** The drains' connection counts, which this node exchanges with its peers. */
    public DrainWait drains() {
        return drains;
    }

    /** Sets the checks of all configured targets, whichever node makes them. */
    public void checks(Map<ProxyTarget, HealthCheck> all, ClockReading clock) {
        sendChecks(trust.setChecks(all), clock);
    }

    /**
     * Changes the kinds of facts that are shared. Facts of a removed kind that came from peers no longer hold here. For
     * an added kind, this node sends its decisions so far and takes over the facts of its peers.
     *
     * @param own this node's conditions; read after sharing has started, so that none is missed
     */
    public void share(Sync sync, Supplier<Conditions> own, ClockReading clock) {
        SharedKinds.Change change = shared.update(sync);
        trust.share(sync.health());
        boolean checksChanged = trust.setCheckers(sync.checkers());
        if (!change.isNone()) {
            forget(change.removed());
            drains.share(sync.drain());
            exchangeWithAll(clock);
        }
        sendChecks(checksChanged, clock);
        Set<Kind> added = change.added();
        if (added.contains(Kind.HEALTH)) {
            repeatFailuresAt = clock.now() + ANSWER_MS;
        }
        if (!added.isEmpty()) {
            Conditions conditions = own.get();
            decided(CurrentDecisions.unreported(conditions, added, store), clock);
            if (added.contains(Kind.FORCED)) {
                conditions.forced().forEach((target, healthy) -> forced(Map.of(target, Optional.of(healthy)), clock));
            }
            learned(store.configuredFacts(key -> added.contains(key.kind())));
        }
    }

    private void forget(Set<Kind> kinds) {
        if (!kinds.isEmpty()) {
            listener.unshared(kinds);
        }
        if (kinds.contains(Kind.HEALTH)) {
            trust.stopSharing(self);
        }
    }

    private void sendChecks(boolean checksChanged, ClockReading clock) {
        if (checksChanged) {
            peers.resetInformed();
            sender.askAll(clock);
        }
        reportHealthy(clock);
    }

    /**
     * Whether healthy targets are reported too. Needed when checks are divided: the other nodes have no results of
     * their own.
     */
    private boolean reportsHealthy() {
        return trust.isShared() && peers.isReady();
    }

    private void reportHealthy(ClockReading clock) {
        if (reportsHealthy()) {
            decided(local.unreported(store), clock);
        }
    }

    /** A peer is up, possibly after a restart. */
    public void up(NodeId id, ClockReading clock) {
        peers.up(id);
        trust.forget(id);
        sender.ask(id, clock);
        drains.up(id);
    }

    /** A peer died: check results may now contradict its facts, and other nodes claim its connections. */
    public void died(NodeId id, ClockReading clock) {
        drains.died(id, clock.now());
        gone(id);
    }

    /** A peer left: as if it died, but other nodes claim its connections only if it does not return. */
    public void left(NodeId id, ClockReading clock) {
        drains.left(id, clock.now());
        gone(id);
    }

    private void gone(NodeId id) {
        peers.gone(id);
        trust.gone(id);
    }

    /** Call this several times a second. */
    public void tick(ClockReading clock) {
        sender.askSilent(clock);
        drains.tick(clock.now());
        conflicts.tick(clock.now()).ifPresent(sender::toAll);
        if (clock.now() >= nextExchange) {
            nextExchange = clock.now() + interval;
            store.sweep(clock.now());
            sender.askAny(clock);
            drains.repeat(target -> store.get(new FactKey(target, Kind.DRAIN)).isPresent(), store::isConfigured);
            // repeats all facts: the engine may have missed some during a change of its configuration
            learned(store.configuredFacts(_ -> true));
        }
        if (clock.now() >= repeatFailuresAt && peers.undrawn().isEmpty()) {
            // Peers have overruled the failures whose gossip overtook the digest that says health is shared again.
            repeatFailuresAt = Long.MAX_VALUE;
            decided(conflicts.overruledFailures(), clock);
        }
        if (!peers.isReady()) {
            peers.updateReady(clock.now());
            reportHealthy(clock);
        }
    }

    /**
     * Compares digests with all peers now instead of with one at the next interval. Done when {@link #undrawn} is
     * empty.
     */
    public void exchangeWithAll(ClockReading clock) {
        peers.resetDrawn();
        sender.askAll(clock);
    }

    /** The peers that are up. */
    public Set<NodeId> peers() {
        return new TreeSet<>(peers.all());
    }

    /**
     * Takes a received gossip.
     *
     * @return false if the frame is malformed
     */
    public boolean gossiped(byte[] frame, ClockReading clock) {
        return counters.read(frame, content -> {
            if (content instanceof FactFrame.Facts facts) {
                merge(facts.all(), clock);
            }
        });
    }

    /**
     * Takes a frame from a peer. Ignored if the peer is not up yet: it sends again.
     *
     * @return false if the frame is malformed
     */
    public boolean received(NodeId from, byte[] frame, ClockReading clock) {
        return counters.read(frame, content -> {
            if (peers.isUp(from)) {
                received(from, content, clock);
            }
        });
    }

    private void received(NodeId from, FactFrame read, ClockReading clock) {
        switch (read) {
            case FactFrame.Facts facts -> merge(facts.all(), clock);
            case FactFrame.Digest digest -> {
                drains.shares(from, digest.kinds().contains(Kind.DRAIN));
                trust.peerReported(from, digest.checks(), digest.kinds().contains(Kind.HEALTH));
                sender.answer(from, digest, clock);
            }
            case FactFrame.Wanted wanted -> sender.answer(from, wanted, clock);
            case FactFrame.Done done -> {
                peers.answered(from, done.checks() == trust.fingerprint());
                counters.agreed++;
            }
            case FactFrame.Results results -> conflicts.received(from, results.all(), clock.now());
            case FactFrame.Counts counts -> drains.received(from, counts.counts());
        }
    }

    private void merge(List<AgedFact> all, ClockReading clock) {
        Map<FactKey, SharedFact> changed = new TreeMap<>();
        for (AgedFact aged : all) {
            counters.heard++;
            counters.ahead += HybridClock.isAhead(aged.fact().at(), clock.wall()) ? 1 : 0;
            local.advanceClock(aged.fact().at(), clock.wall());
            if (counters.count(store.put(aged.key(), aged.fact(), aged.ageMs(), clock.now()))
                    == FactStore.Outcome.CHANGED) {
                SharedFact fact = store.get(aged.key()).orElseThrow();
                changed.put(aged.key(), fact);
                follow(aged.key(), fact);
            }
        }
        counters.changed += changed.size();
        changed.keySet().removeIf(key -> !store.isConfigured(key.target()));
        learned(changed);
        trust.changed(changed);
        decided(local.contradictions(changed), clock);
    }

    private void follow(FactKey key, SharedFact fact) {
        if (fact instanceof SharedFact.Drain drain) {
            drains.follow(key.target(), drain, store.isConfigured(key.target()));
        }
    }

    private void learned(Map<FactKey, SharedFact> facts) {
        Map<FactKey, SharedFact> wanted = new TreeMap<>(facts);
        wanted.keySet().removeIf(key -> !shared.contains(key.kind()) || !store.isConfigured(key.target()));
        if (!wanted.isEmpty()) {
            listener.learned(wanted);
        }
        wanted.keySet().stream()
                .filter(key -> key.kind() == Kind.DRAIN)
                .forEach(key -> drains.reportDrainCounts(key.target()));
    }

    /**
     * Whether the facts of all peers were fetched once since the start, or there are no peers. Before that, the node
     * does not know which targets are drained. Stays true.
     */
    public boolean isReady() {
        return peers.isReady();
    }

    /** Peers whose facts were not fetched yet since they came up or since {@link #exchangeWithAll}. */
    public Set<NodeId> undrawn() {
        return peers.undrawn();
    }

    /** The targets whose checks have other results on peers than here. */
    public List<Disagreement> disagreements() {
        return conflicts.disagreements();
    }

    public Optional<SharedFact> fact(FactKey key) {
        return store.get(key);
    }

    /** All facts, including those about targets that are not configured here. */
    public Map<FactKey, SharedFact> facts() {
        return store.facts(_ -> true);
    }

    public FactCounts counts() {
        return counters.counts(store.size());
    }
}
