package io.weir.engine.facts;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.SharedFact;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * What peers last reported about circuit breakers and draining targets. It is kept so that no update is applied twice.
 */
record PeerFacts(
        DrainPeers drainPeers, Map<ProxyTarget, SharedFact.Circuit> circuits, Map<ProxyTarget, SharedDrain> drains) {

    static final PeerFacts NONE = new PeerFacts(DrainPeers.NONE, Map.of(), Map.of());

    PeerFacts {
        circuits = Map.copyOf(circuits);
        drains = Map.copyOf(drains);
    }

    record SharedDrain(SharedFact.Drain drain, Map<NodeId, Long> connections) {}

    boolean isEmpty() {
        return circuits.isEmpty() && drains.isEmpty();
    }

    PeerFacts withDrainPeers(DrainPeers updated) {
        return new PeerFacts(updated, circuits, drains);
    }

    PeerFacts withCircuits(Map<ProxyTarget, SharedFact.Circuit> updated) {
        return new PeerFacts(drainPeers, updated, drains);
    }

    PeerFacts withDrains(Map<ProxyTarget, SharedDrain> updated) {
        return new PeerFacts(drainPeers, circuits, updated);
    }

    boolean hasDrain(ProxyTarget target, SharedFact.Drain drain) {
        SharedDrain known = drains.get(target);
        return known != null && known.drain().startedAt().equals(drain.startedAt());
    }

    long remaining(ProxyTarget target) {
        Map<NodeId, Long> reported = connections(target);
        return drainPeers.awaited().stream()
                .mapToLong(peer -> reported.getOrDefault(peer, 0L))
                .sum();
    }

    Set<NodeId> uncounted(ProxyTarget target) {
        Set<NodeId> uncounted = new HashSet<>(drainPeers.awaited());
        uncounted.removeAll(connections(target).keySet());
        return uncounted;
    }

    private Map<NodeId, Long> connections(ProxyTarget target) {
        return drains.get(target) instanceof SharedDrain drain ? drain.connections() : Map.of();
    }

    PeerFacts filter(Predicate<ProxyTarget> keep) {
        return new PeerFacts(drainPeers, StateMaps.filter(circuits, keep), StateMaps.filter(drains, keep));
    }
}
