package io.weir.node.state;

import io.weir.cluster.facts.FactKey;
import io.weir.engine.Conditions;
import io.weir.engine.HealthStatus;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.State;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import io.weir.policy.HealthTrack;
import io.weir.policy.SharedFact;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * The state that a node saves for its next start. Times are in milliseconds on the engine's clock.
 *
 * @param interfaces for each interface name, whether the operator attached (true) or detached (false) it
 * @param facts the target state shared with the cluster
 * @param drainPeers the peers that a drain must wait for
 * @param inherited the targets that appear to have been drained by an older Weir version, which saved no state; see
 *     {@link InheritedWeights}
 */
record StoredState(
        Map<ProxyTarget, Drain> drains,
        Map<ProxyTarget, Boolean> forced,
        Map<ProxyTarget, Circuit> circuits,
        Map<String, Boolean> interfaces,
        Map<FactKey, SharedFact> facts,
        Set<NodeId> drainPeers,
        Set<ProxyTarget> inherited,
        Map<ProxyTarget, HealthStatus> health,
        Map<ProxyTarget, Long> recoveryStart) {

    static StoredState empty() {
        return new StoredState(
                new TreeMap<>(),
                new TreeMap<>(),
                new TreeMap<>(),
                new TreeMap<>(),
                new TreeMap<>(),
                new TreeSet<>(),
                new TreeSet<>(),
                new HashMap<>(),
                new HashMap<>());
    }

    /** Extracts the state that must survive a reboot: drains, overrides and circuit breakers. */
    static StoredState persistentPart(State state, Map<FactKey, SharedFact> facts) {
        StoredState stored = empty();
        stored.drains.putAll(state.conditions().drains());
        stored.drains.values().removeIf(drain -> !drain.withholdsWeight());
        stored.forced.putAll(state.conditions().forced());
        state.conditions().circuits().forEach((target, circuit) -> {
            if (!(circuit instanceof Circuit.Closed)) {
                stored.circuits.put(target, circuit);
            }
        });
        stored.interfaces.putAll(state.overrides());
        stored.facts.putAll(facts);
        if (stored.drains.values().stream().anyMatch(Drain.Draining.class::isInstance)) {
            stored.drainPeers.addAll(state.drainPeers());
        }
        return stored;
    }

    /**
     * Extracts the health check results, and the time at which each target's slow start began. These are valid only
     * until a reboot.
     */
    static StoredState healthPart(State state) {
        StoredState stored = empty();
        stored.health.putAll(state.checks().local());
        stored.health.values().removeIf(result -> result.status() == HealthTrack.Status.UNKNOWN);
        stored.recoveryStart.putAll(state.conditions().backSince());
        return stored;
    }

    void addAll(StoredState other) {
        drains.putAll(other.drains);
        forced.putAll(other.forced);
        circuits.putAll(other.circuits);
        interfaces.putAll(other.interfaces);
        facts.putAll(other.facts);
        drainPeers.addAll(other.drainPeers);
        inherited.addAll(other.inherited);
        health.putAll(other.health);
        recoveryStart.putAll(other.recoveryStart);
    }

    boolean explainsExclusion(ProxyTarget target) {
        return drains.containsKey(target) || forced.containsKey(target) || circuits.containsKey(target);
    }

    /**
     * Returns the state to send to peers. After an upgrade from a version without state files, Weir guesses the drains
     * from the BPF maps. Those drains are omitted, because the guess may be wrong.
     */
    Conditions shareable() {
        Map<ProxyTarget, Drain> confirmed = new HashMap<>(drains);
        confirmed
                .keySet()
                .removeIf(target ->
                        inherited.contains(target) && !facts.containsKey(new FactKey(target, SharedFact.Kind.DRAIN)));
        return event().conditions().withDrains(confirmed);
    }

    Event.Restored event() {
        Conditions conditions = new Conditions(health, forced, circuits, drains, recoveryStart, Map.of(), Map.of());
        return new Event.Restored(
                conditions, interfaces, facts(SharedFact.Circuit.class), facts(SharedFact.Drain.class), drainPeers);
    }

    private <F extends SharedFact> Map<ProxyTarget, F> facts(Class<F> kind) {
        return facts.entrySet().stream()
                .filter(entry -> kind.isInstance(entry.getValue()))
                .collect(Collectors.toMap(entry -> entry.getKey().target(), entry -> kind.cast(entry.getValue())));
    }
}
