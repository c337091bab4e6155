package io.weir.engine.facts;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.SharedFact;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The facts last received from the peers, kept so that receiving them again changes nothing.
 *
 * @param draining the peers that a drain must wait for
 * @param circuits the latest circuit facts
 * @param drains the latest drain facts, with the peers' remaining connections
 */
record PeerFacts(
        Set<NodeId> draining, Map<ProxyTarget, SharedFact.Circuit> circuits, Map<ProxyTarget, Elsewhere> drains) {

    static final PeerFacts NONE = new PeerFacts(Set.of(), Map.of(), Map.of());

    PeerFacts {
        draining = Set.copyOf(draining);
        circuits = Map.copyOf(circuits);
        drains = Map.copyOf(drains);
    }

    /** @param connections the remaining connections of each peer that has reported since this drain began */
    record Elsewhere(SharedFact.Drain drain, Map<NodeId, Long> connections) {
        Elsewhere {
            connections = Map.copyOf(connections);
        }
    }

    /** Whether there is no fact about any target. */
    boolean isEmpty() {
        return circuits.isEmpty() && drains.isEmpty();
    }

    PeerFacts withDraining(Set<NodeId> other) {
        return new PeerFacts(other, circuits, drains);
    }

    PeerFacts withCircuits(Map<ProxyTarget, SharedFact.Circuit> other) {
        return new PeerFacts(draining, other, drains);
    }

    PeerFacts withDrains(Map<ProxyTarget, Elsewhere> other) {
        return new PeerFacts(draining, circuits, other);
    }

    /** The remaining connections of live peers to a drained target. */
    long remaining(ProxyTarget target) {
        return connections(target).entrySet().stream()
                .filter(entry -> draining.contains(entry.getKey()))
                .mapToLong(Map.Entry::getValue)
                .sum();
    }

    /** The peers that have not reported their connections since the drain began. */
    Set<NodeId> uncounted(ProxyTarget target) {
        Set<NodeId> uncounted = new HashSet<>(draining);
        uncounted.removeAll(connections(target).keySet());
        return uncounted;
    }

    private Map<NodeId, Long> connections(ProxyTarget target) {
        return Optional.ofNullable(drains.get(target))
                .map(Elsewhere::connections)
                .orElse(Map.of());
    }

    /** Forgets the counts of an earlier drain, because a new one began here. */
    PeerFacts forgettingDrain(ProxyTarget target) {
        return drains.containsKey(target) ? withDrains(ConditionCopies.minus(drains, target)) : this;
    }

    /** A copy with only the matching targets. */
    PeerFacts only(Predicate<ProxyTarget> kept) {
        return new PeerFacts(draining, ConditionCopies.only(circuits, kept), ConditionCopies.only(drains, kept));
    }
}
