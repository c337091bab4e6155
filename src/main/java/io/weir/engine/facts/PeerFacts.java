package io.weir.engine.facts;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.SharedFact;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The circuit and drain state last received from the peers. It is kept so that a repeated update is not applied twice.
 *
 * @param draining the peers that a drain must wait for
 * @param drains the latest state of each drain, with the peers' remaining connections
 */
record PeerFacts(
        Set<NodeId> draining, Map<ProxyTarget, SharedFact.Circuit> circuits, Map<ProxyTarget, SharedDrain> drains) {

    static final PeerFacts NONE = new PeerFacts(Set.of(), Map.of(), Map.of());

    PeerFacts {
        draining = Set.copyOf(draining);
        circuits = Map.copyOf(circuits);
        drains = Map.copyOf(drains);
    }

    record SharedDrain(SharedFact.Drain drain, Map<NodeId, Long> connections) {}

    boolean isEmpty() {
        return circuits.isEmpty() && drains.isEmpty();
    }

    PeerFacts withDraining(Set<NodeId> other) {
        return new PeerFacts(other, circuits, drains);
    }

    PeerFacts withCircuits(Map<ProxyTarget, SharedFact.Circuit> other) {
        return new PeerFacts(draining, other, drains);
    }

    PeerFacts withDrains(Map<ProxyTarget, SharedDrain> other) {
        return new PeerFacts(draining, circuits, other);
    }

    boolean knows(ProxyTarget target, SharedFact.Drain drain) {
        SharedDrain known = drains.get(target);
        return known != null && known.drain().began().equals(drain.began());
    }

    long remaining(ProxyTarget target) {
        Map<NodeId, Long> reported = connections(target);
        return draining.stream()
                .mapToLong(peer -> reported.getOrDefault(peer, 0L))
                .sum();
    }

    Set<NodeId> uncounted(ProxyTarget target) {
        Set<NodeId> uncounted = new HashSet<>(draining);
        uncounted.removeAll(connections(target).keySet());
        return uncounted;
    }

    private Map<NodeId, Long> connections(ProxyTarget target) {
        return drains.get(target) instanceof SharedDrain drain ? drain.connections() : Map.of();
    }

    PeerFacts only(Predicate<ProxyTarget> kept) {
        return new PeerFacts(draining, StateMaps.only(circuits, kept), StateMaps.only(drains, kept));
    }
}
