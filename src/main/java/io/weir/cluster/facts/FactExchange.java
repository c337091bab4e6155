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
import java.util.stream.Stream;

/**
 * Synchronizes facts (the health, circuit and drain state of targets) between all nodes. Facts about targets that are
 * not configured on this node are stored too, so that they can be passed on to other nodes. Not thread-safe.
 */
public final class FactExchange {

    /** When health sharing starts, peers may miss our first reports. We repeat them after this delay. */
    private static final long REPEAT_FAILURES_MS = 1_000;

    private final long interval;
    private final RandomGenerator random;
    private final EngineFactListener listener;
    private final FactStore store;
    private final LocalDecisions local;
    private final DrainWait drains;
    private final HealthTrust trust;
    private final HealthConflicts conflicts;
    private final FactPeers peers;
    private final FactCounters counters = new FactCounters();
    private Set<Kind> shared;
    private long nextExchangeMs;

    private long repeatFailuresAt = Long.MAX_VALUE;

    /** @param interval the time between two periodic synchronizations with a peer */
    public FactExchange(
            NodeId self,
            Sync sync,
            Duration interval,
            FactNetwork network,
            EngineFactListener listener,
            RandomGenerator random,
            ClockReading start) {
        this.shared = sharedKinds(sync);
        this.interval = interval.toMillis();
        this.listener = listener;
        this.random = random;
        this.store = new FactStore(interval);
        this.peers = new FactPeers(network, store, counters, this::digest);
        this.local = new LocalDecisions(self);
        this.trust = new HealthTrust(sync, peers, store, local, listener);
        this.conflicts = new HealthConflicts(store, local, trust);
        this.drains = new DrainWait(sync.drain(), sync.conntrack(), network, listener);
        this.nextExchangeMs = start.nowMs() + random.nextLong(this.interval);
        peers.start(start.nowMs());
    }

    private FactFrame.Digest digest(long now) {
        long checksHash = trust.assignment.fingerprint();
        return new FactFrame.Digest(store.digest(), shared, checksHash, store.unconfirmed(now));
    }

    /**
     * Restores the saved state after a restart. Must be called first. The state takes effect at the first call of
     * {@link #setTargets}.
     *
     * @param draining the peers that may still have connections to draining targets
     */
    public void restore(
            Map<FactKey, SharedFact> stored, Conditions conditions, Set<NodeId> draining, ClockReading clock) {
        Map<FactKey, SharedFact> facts = CurrentDecisions.asOldestFacts(conditions, local.self);
        facts.putAll(stored);
        facts.keySet().removeIf(key -> !shared.contains(key.kind()));
        store.setTargets(facts.keySet().stream().map(FactKey::target).collect(Collectors.toSet()), clock.nowMs());
        facts.forEach((key, fact) -> {
            store.put(key, fact, 0, clock.nowMs());
            trackDrain(key, fact);
        });
        store.setTargets(Set.of(), clock.nowMs());
        drains.restore(draining, conditions, clock.nowMs());
    }

    /** Returns the target state to save across a restart. Health is left out, because the targets are checked again. */
    public Map<FactKey, SharedFact> persistentFacts() {
        return store.facts(key -> key.kind() != Kind.HEALTH && shared.contains(key.kind()));
    }

    public void setTargets(Set<ProxyTarget> targets, ClockReading clock) {
        Map<FactKey, SharedFact> newlyRelevant = store.setTargets(targets, clock.nowMs());
        onDecisions(local.withdrawals(target -> !targets.contains(target)), clock);
        applyLocally(newlyRelevant);
    }

    /** Starts the timeout for finding peers. When it expires, this node becomes ready even if it is alone. */
    public void start(ClockReading clock) {
        peers.start(clock.nowMs());
    }

    public void onDecisions(List<Decision> decisions, ClockReading clock) {
        Set<FactKey> keys = new TreeSet<>();
        Map<FactKey, SharedFact> current = new TreeMap<>();
        for (Decision decision : decisions) {
            FactKey key = new FactKey(decision.target(), decision.kind());
            if (shared.contains(key.kind())) {
                local.toFact(decision, store.get(key), trust::isTrusted, reportsHealthy(), clock.wallMs())
                        .filter(fact -> trust.mayShare(decision) && tryPut(key, fact, clock))
                        .ifPresent(_ -> keys.add(key));
                store.get(key).ifPresent(fact -> current.put(key, fact));
            }
        }
        publish(keys, clock);
        applyLocally(current); // apply the cluster-wide target state, which may override this node's decision
    }

    /** Shares the operator's health overrides with the peers. An empty Optional removes a target's override. */
    public void onOverrides(Map<ProxyTarget, Optional<Boolean>> overrides, ClockReading clock) {
        if (!shared.contains(Kind.FORCED)) {
            return;
        }
        Map<FactKey, SharedFact> facts = new TreeMap<>();
        new TreeMap<>(overrides).forEach((target, healthy) -> {
            FactKey key = new FactKey(target, Kind.FORCED);
            facts.put(key, local.stampForced(healthy, store.get(key), clock.wallMs()));
        });
        facts.entrySet().removeIf(entry -> !tryPut(entry.getKey(), entry.getValue(), clock));
        publish(facts.keySet(), clock);
        applyLocally(facts); // apply the overrides on this node too, after any older updates that are still queued
    }

    private boolean tryPut(FactKey key, SharedFact fact, ClockReading clock) {
        return store.put(key, fact, 0, clock.nowMs()) != FactStore.Outcome.NO_ROOM;
    }

    /**
     * Applies a manual change, such as a drain, on every node.
     *
     * @return false if the change could not be shared
     */
    public boolean broadcast(Decision decision, ClockReading clock) {
        FactKey key = new FactKey(decision.target(), decision.kind());
        if (!shared.contains(key.kind())) {
            return false;
        }
        boolean stored = tryPut(key, local.stampManual(decision, store.get(key), clock.wallMs()), clock);
        if (stored) {
            publish(Set.of(key), clock);
            applyLocally(Map.of(key, store.get(key).orElseThrow()));
        }
        return stored;
    }

    private void publish(Set<FactKey> keys, ClockReading clock) {
        keys.forEach(key -> trackDrain(key, store.get(key).orElseThrow()));
        peers.publish(keys, clock.nowMs());
    }

    public DrainWait drains() {
        return drains;
    }

    public void setChecks(Map<ProxyTarget, HealthCheck> byTarget, ClockReading clock) {
        sendChecks(trust.assignment.setChecks(byTarget), clock);
    }

    /**
     * Sets what this node shares with its peers, such as health or drains.
     *
     * @param localState the state of this node's targets. It is read after sharing starts, so that no change is missed
     */
    public void setSharing(Sync sync, Supplier<Conditions> localState, ClockReading clock) {
        Set<Kind> before = shared;
        shared = sharedKinds(sync);
        Set<Kind> added = kinds(kind -> shared.contains(kind) && !before.contains(kind));
        Set<Kind> removed = kinds(kind -> before.contains(kind) && !shared.contains(kind));
        boolean checksChanged = trust.configure(sync);
        if (!shared.equals(before)) {
            if (!removed.isEmpty()) {
                listener.sharingDisabled(removed);
            }
            if (removed.contains(Kind.HEALTH)) {
                trust.stopSharing();
            }
            drains.setSharing(sync.drain());
            exchangeWithAll(clock);
        }
        sendChecks(checksChanged, clock);
        if (added.contains(Kind.HEALTH)) {
            repeatFailuresAt = clock.nowMs() + REPEAT_FAILURES_MS;
        }
        if (!added.isEmpty()) {
            Conditions conditions = localState.get();
            onDecisions(CurrentDecisions.unreported(conditions, added, store), clock);
            if (added.contains(Kind.FORCED)) {
                conditions
                        .forced()
                        .forEach((target, healthy) -> onOverrides(Map.of(target, Optional.of(healthy)), clock));
            }
            applyLocally(store.configuredFacts(key -> added.contains(key.kind())));
        }
    }

    private static Set<Kind> sharedKinds(Sync sync) {
        return kinds(kind -> switch (kind) {
            case HEALTH, FORCED -> sync.health();
            case CIRCUIT -> sync.circuitBreaker();
            case DRAIN -> sync.drain();
        });
    }

    private static Set<Kind> kinds(Predicate<Kind> filter) {
        return Stream.of(Kind.values()).filter(filter).collect(Collectors.toSet());
    }

    private void sendChecks(boolean checksChanged, ClockReading clock) {
        if (checksChanged) {
            peers.announceChecks(clock.nowMs());
        }
        reportHealthy(clock);
    }

    /** Whether to report healthy targets to peers. This is needed only if the nodes split up the health checks. */
    private boolean reportsHealthy() {
        return trust.assignment.isShared() && peers.isReady();
    }

    private void reportHealthy(ClockReading clock) {
        if (reportsHealthy()) {
            onDecisions(local.unreported(store), clock);
        }
    }

    public void peerUp(NodeId id, ClockReading clock) {
        peers.add(id);
        trust.forget(id);
        peers.requestSync(id, clock.nowMs());
        drains.peerUp(id);
    }

    public void peerDied(NodeId id, ClockReading clock) {
        drains.peerDied(id, clock.nowMs());
        peers.remove(id);
        trust.removePeer(id);
    }

    public void peerLeft(NodeId id, ClockReading clock) {
        drains.peerLeft(id, clock.nowMs());
        peers.remove(id);
        trust.removePeer(id);
    }

    /** Call this several times a second. */
    public void tick(ClockReading clock) {
        peers.retrySyncs(clock.nowMs());
        drains.tick(clock.nowMs());
        conflicts.tick(clock.nowMs()).ifPresent(peers::sendToAll);
        if (clock.nowMs() >= nextExchangeMs) {
            nextExchangeMs = clock.nowMs() + interval;
            store.sweep(clock.nowMs());
            peers.syncRandomPeer(random, clock.nowMs());
            drains.resend(target -> store.get(new FactKey(target, Kind.DRAIN)).isPresent(), store::isConfigured);
            // Resend all state to the engine, which may have missed updates during a configuration change.
            applyLocally(store.configuredFacts(_ -> true));
        }
        if (clock.nowMs() >= repeatFailuresAt && peers.unsynced().isEmpty()) {
            // A peer ignores failure reports until it enables health sharing. Resend our reports once, in case a peer
            // enabled sharing later than we did.
            repeatFailuresAt = Long.MAX_VALUE;
            onDecisions(conflicts.overruledFailures(), clock);
        }
        if (!peers.isReady()) {
            peers.updateReady(clock.nowMs());
            reportHealthy(clock);
        }
    }

    public void exchangeWithAll(ClockReading clock) {
        peers.resynchronize(clock.nowMs());
    }

    public Set<NodeId> peers() {
        return peers.all();
    }

    /** Returns false if the frame is malformed. */
    public boolean onGossip(byte[] frame, ClockReading clock) {
        return counters.read(frame, content -> {
            if (content instanceof FactFrame.Facts facts) {
                merge(facts.entries(), clock);
            }
        });
    }

    /**
     * Handles a peer's frame, and returns false if it is malformed. Ignores peers that have not joined yet; they will
     * retry.
     */
    public boolean onFrame(NodeId from, byte[] frame, ClockReading clock) {
        return counters.read(frame, content -> {
            if (peers.isUp(from)) {
                onFrame(from, content, clock);
            }
        });
    }

    private void onFrame(NodeId from, FactFrame frame, ClockReading clock) {
        switch (frame) {
            case FactFrame.Facts facts -> merge(facts.entries(), clock);
            case FactFrame.Digest digest -> {
                drains.setPeerSharing(from, digest.kinds().contains(Kind.DRAIN));
                trust.peerReported(from, digest.checksHash(), digest.kinds().contains(Kind.HEALTH));
                peers.respond(from, digest, clock.nowMs());
            }
            case FactFrame.BucketRequest request -> peers.respond(from, request, clock.nowMs());
            case FactFrame.Done done -> peers.onSyncDone(from, done.checksHash() == trust.assignment.fingerprint());
            case FactFrame.Results results -> conflicts.onResults(from, results.entries(), clock.nowMs());
            case FactFrame.Counts counts -> drains.received(from, counts.counts());
        }
    }

    private void merge(List<AgedFact> facts, ClockReading clock) {
        Map<FactKey, SharedFact> changed = new TreeMap<>();
        for (AgedFact aged : facts) {
            counters.received++;
            counters.futureDated += HybridClock.isAhead(aged.fact().at(), clock.wallMs()) ? 1 : 0;
            local.advanceClock(aged.fact().at(), clock.wallMs());
            if (store.put(aged.key(), aged.fact(), aged.ageMs(), clock.nowMs()) == FactStore.Outcome.CHANGED) {
                SharedFact fact = store.get(aged.key()).orElseThrow();
                changed.put(aged.key(), fact);
                trackDrain(aged.key(), fact);
            }
        }
        counters.changed += changed.size();
        changed.keySet().removeIf(key -> !store.isConfigured(key.target()));
        applyLocally(changed);
        trust.onChanged(changed);
        onDecisions(local.contradictions(changed), clock);
    }

    private void trackDrain(FactKey key, SharedFact fact) {
        if (fact instanceof SharedFact.Drain drain) {
            drains.track(key.target(), drain, store.isConfigured(key.target()));
        }
    }

    private void applyLocally(Map<FactKey, SharedFact> facts) {
        Map<FactKey, SharedFact> relevant = new TreeMap<>(facts);
        relevant.keySet().removeIf(key -> !shared.contains(key.kind()) || !store.isConfigured(key.target()));
        if (!relevant.isEmpty()) {
            listener.apply(relevant);
        }
        relevant.keySet().stream()
                .filter(key -> key.kind() == Kind.DRAIN)
                .forEach(key -> drains.reportDrainCounts(key.target()));
    }

    /**
     * Whether this node has finished its first synchronization of target state. Until then, it does not know which
     * targets are drained. A node that finds no peers becomes ready too. Once ready, a node stays ready.
     */
    public boolean isReady() {
        return peers.isReady();
    }

    public Set<NodeId> unsynchronizedPeers() {
        return peers.unsynced();
    }

    public List<Disagreement> disagreements() {
        return conflicts.disagreements();
    }

    public Optional<SharedFact> fact(FactKey key) {
        return store.get(key);
    }

    public Map<FactKey, SharedFact> facts() {
        return store.facts(_ -> true);
    }

    public FactCounts counts() {
        return counters.counts(store.size(), store.overflows);
    }
}
