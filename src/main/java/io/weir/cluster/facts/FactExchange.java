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
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * Keeps the facts of all nodes equal: decides which facts hold here, and when the {@link FactSender} tells peers. Facts about
 * targets that are not configured here are kept for other nodes. Not thread-safe.
 */
public final class FactExchange {

    /** A node without peers for this long after its start counts as alone. */
    private static final long ALONE_MS = 3_000;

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
    private final HealthConflicts dissent;
    private final FactPeers peers = new FactPeers();
    private final FactCounters counters = new FactCounters();
    private long startedAt;
    private long nextExchange;
    private boolean ready;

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
        this.store = new FactStore(interval);
        this.local = new LocalDecisions(self);
        this.trust = new HealthTrust(
                new CheckAssignment(self, sync.checkers()), sync.health(), peers, store, local, listener);
        this.sender = new FactSender(network, random, peers, store, shared, trust, counters);
        this.dissent = new HealthConflicts(store, local, trust);
        this.drains = new DrainWait(shared.contains(Kind.DRAIN), sync.conntrack(), network, listener);
        this.startedAt = start.now();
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
        drains.restore(draining, clock.now());
        conditions
                .drains()
                .forEach((target, drain) ->
                        drains.counted(Map.of(target, drain.course().current())));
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

    /** Starts the search for peers. Without one within {@link #ALONE_MS}, the node counts as alone. */
    public void start(ClockReading clock) {
        startedAt = clock.now();
    }

    /** Takes this node's decisions and shares those that are new to the cluster and of a shared kind. */
    public void decided(List<Decision> decisions, ClockReading clock) {
        Set<FactKey> news = new TreeSet<>();
        Map<FactKey, SharedFact> standing = new TreeMap<>();
        for (Decision decision : decisions) {
            FactKey key = new FactKey(decision.target(), decision.kind());
            if (shared.contains(key.kind())) {
                local.toFact(decision, store.get(key), trust::isTrusted, reportsHealthy(), clock.wall())
                        .filter(fact -> trust.mayShare(decision) && put(key, fact, clock))
                        .ifPresent(_ -> news.add(key));
                store.get(key).ifPresent(fact -> standing.put(key, fact));
            }
        }
        publish(news, clock);
        learned(standing); // also for facts that were not shared: the cluster's fact may differ from the decision
    }

    /** Shares the operator's overrides of health; an empty one is a release. */
    public void forced(Map<ProxyTarget, Optional<Boolean>> overrides, ClockReading clock) {
        Map<FactKey, SharedFact> news = new TreeMap<>();
        if (shared.contains(Kind.FORCED)) {
            new TreeMap<>(overrides).forEach((target, healthy) -> {
                FactKey key = new FactKey(target, Kind.FORCED);
                news.put(key, local.stampForced(healthy, store.get(key), clock.wall()));
            });
        }
        news.entrySet().removeIf(entry -> !put(entry.getKey(), entry.getValue(), clock));
        publish(news.keySet(), clock);
        learned(news); // replaces an older fact that may be on its way to the engine
    }

    /** @return false if there is no room for a fact about a target that is not configured here */
    private boolean put(FactKey key, SharedFact fact, ClockReading clock) {
        boolean taken = store.put(key, fact, 0, clock.now()) != FactStore.Outcome.NO_ROOM;
        counters.noRoom += taken ? 0 : 1;
        return taken;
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

    private void publish(Set<FactKey> news, ClockReading clock) {
        news.forEach(key -> follow(key, store.get(key).orElseThrow()));
        sender.spread(news, clock);
    }

    /** This node's remaining connections to drained targets. */
    public void counted(Map<ProxyTarget, Long> remaining) {
        drains.counted(remaining);
    }

    /** Sets how often this node counts them. */
    public void drainCountInterval(Duration interval) {
        drains.drainCountInterval(interval);
    }

    /** @param held whether this node holds flows of a peer that no node is known to have claimed */
    public void unclaimedFlows(Predicate<NodeId> held) {
        drains.unclaimedFlows(held);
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
            decided(
                    CurrentDecisions.of(conditions).stream()
                            .filter(found -> isUnreported(found, added))
                            .toList(),
                    clock);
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
            local.clear();
            Map<FactKey, SharedFact> released = store.configuredFacts(key -> key.kind() == Kind.FORCED);
            released.values().removeIf(fact -> fact.node().equals(self));
            released.replaceAll((_, fact) -> new SharedFact.Forced(Optional.empty(), fact.at()));
            listener.learned(released);
            listener.recheck(store.configuredFacts(key -> key.kind() == Kind.HEALTH).keySet().stream()
                    .map(FactKey::target)
                    .collect(Collectors.toSet()));
        }
    }

    /** Whether the cluster lacks a decision. A drain or an open circuit that it already knows is not started again. */
    private boolean isUnreported(Decision found, Set<Kind> added) {
        return added.contains(found.kind())
                && store.get(new FactKey(found.target(), found.kind()))
                        .map(fact -> switch (fact) {
                            case SharedFact.Drain drain -> !drain.isDrained();
                            case SharedFact.Circuit circuit -> !circuit.open();
                            case SharedFact.Health _, SharedFact.Forced _ -> true;
                        })
                        .orElse(true);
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
        return trust.isShared() && ready;
    }

    private void reportHealthy(ClockReading clock) {
        if (reportsHealthy()) {
            decided(
                    local.unreported(target ->
                            store.get(new FactKey(target, Kind.HEALTH)).isEmpty()),
                    clock);
        }
    }

    /** A peer is up, possibly after a restart. */
    public void up(NodeId id, ClockReading clock) {
        peers.up(id);
        trust.up(id);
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
        dissent.tick(clock.now()).ifPresent(sender::toAll);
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
            decided(dissent.overruledFailures(), clock);
        }
        if (!ready) {
            boolean isAlone = peers.count() == 0 && clock.now() - startedAt >= ALONE_MS;
            ready = isAlone || peers.count() > 0 && peers.undrawn().isEmpty();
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
        long malformed = counters.malformed();
        Optional<FactFrame> read = counters.read(frame);
        if (read.isPresent() && read.get() instanceof FactFrame.Facts facts) {
            merge(facts.all(), clock);
        }
        return counters.malformed() == malformed;
    }

    /**
     * Takes a frame from a peer. Ignored if the peer is not up yet: it sends again.
     *
     * @return false if the frame is malformed
     */
    public boolean received(NodeId from, byte[] frame, ClockReading clock) {
        long malformed = counters.malformed();
        Optional<FactFrame> read = counters.read(frame);
        if (peers.isUp(from)) {
            read.ifPresent(known -> received(from, known, clock));
        }
        return counters.malformed() == malformed;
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
            case FactFrame.Results results -> dissent.heard(from, results.all(), clock.now());
            case FactFrame.Counts counts -> drains.heard(from, counts.counts());
        }
    }

    private void merge(List<AgedFact> all, ClockReading clock) {
        Map<FactKey, SharedFact> changed = new TreeMap<>();
        for (AgedFact aged : all) {
            counters.heard++;
            counters.ahead += HybridClock.isAhead(aged.fact().at(), clock.wall()) ? 1 : 0;
            local.advanceClock(aged.fact().at(), clock.wall());
            FactStore.Outcome outcome = store.put(aged.key(), aged.fact(), aged.ageMs(), clock.now());
            counters.noRoom += outcome == FactStore.Outcome.NO_ROOM ? 1 : 0;
            if (outcome == FactStore.Outcome.CHANGED) {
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
        return ready;
    }

    /** Peers whose facts were not fetched yet since they came up or since {@link #exchangeWithAll}. */
    public Set<NodeId> undrawn() {
        return peers.undrawn();
    }

    /** The targets whose checks have other results on peers than here. */
    public List<Disagreement> disagreements() {
        return dissent.disagreements();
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
