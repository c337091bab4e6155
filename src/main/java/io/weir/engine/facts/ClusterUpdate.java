package io.weir.engine.facts;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * An update from the cluster about the targets' health, circuit breakers and drains.
 *
 * @param self this node's id
 * @param counts the peers' connection counts for draining targets
 * @param drainPeers the peers that a drain must wait for; empty if unchanged
 * @param unshared the kinds of state for which sharing has been turned off
 * @param names returns a node's display name
 */
public record ClusterUpdate(
        NodeId self,
        Map<ProxyTarget, SharedFact.Health> health,
        Map<ProxyTarget, SharedFact.Circuit> circuits,
        Map<ProxyTarget, SharedFact.Drain> drains,
        Map<ProxyTarget, SharedFact.Forced> forced,
        Map<ProxyTarget, PeerCounts> counts,
        Optional<DrainPeers> drainPeers,
        Set<Kind> unshared,
        Function<NodeId, String> names)
        implements Event.ExternalFact {

    private ClusterUpdate(
            NodeId self, Map<ProxyTarget, PeerCounts> counts, Optional<DrainPeers> drainPeers, Set<Kind> unshared) {
        this(self, Map.of(), Map.of(), Map.of(), Map.of(), counts, drainPeers, unshared, NodeId::name);
    }

    public static ClusterUpdate ofCounts(NodeId self, ProxyTarget target, PeerCounts peerCounts) {
        return new ClusterUpdate(self, Map.of(target, peerCounts), Optional.empty(), Set.of());
    }

    public static ClusterUpdate ofDraining(NodeId self, DrainPeers peers) {
        return new ClusterUpdate(self, Map.of(), Optional.of(peers), Set.of());
    }

    public static ClusterUpdate without(NodeId self, Set<Kind> unshared) {
        return new ClusterUpdate(self, Map.of(), Optional.empty(), unshared);
    }

    public ClusterUpdate {
        unshared = Set.copyOf(unshared);
        health = Map.copyOf(health);
        circuits = Map.copyOf(circuits);
        drains = Map.copyOf(drains);
        forced = Map.copyOf(forced);
        counts = Map.copyOf(counts);
    }

    /** @param drainId the start time of the drain, which serves as its id */
    public record PeerCounts(HybridTime drainId, Map<NodeId, Long> connections) {
        public PeerCounts {
            connections = Map.copyOf(connections);
        }
    }

    /** Returns the targets that begin a new drain with this update. */
    public Set<ProxyTarget> newDrains(State state) {
        PeerFacts known = unshared.contains(Kind.DRAIN) ? PeerFacts.NONE : state.peers();
        Map<ProxyTarget, SharedFact.Drain> started = new HashMap<>(drains);
        started.entrySet().removeIf(drain -> known.hasDrain(drain.getKey(), drain.getValue()));
        return StateMaps.keys(started, SharedFact.Drain::isDrained);
    }

    @Override
    public Event.Fact mergeWith(Event.Fact earlier) {
        ClusterUpdate before = (ClusterUpdate) earlier;
        Set<Kind> allUnshared = new HashSet<>(before.unshared);
        allUnshared.addAll(unshared);
        return new ClusterUpdate(
                self,
                merged(Kind.HEALTH, before.health, health),
                merged(Kind.CIRCUIT, before.circuits, circuits),
                merged(Kind.DRAIN, before.drains, drains),
                merged(Kind.FORCED, before.forced, forced),
                merged(Kind.DRAIN, before.counts, counts),
                drainPeers.or(() -> before.drainPeers),
                allUnshared,
                health.isEmpty() && circuits.isEmpty() ? before.names : names);
    }

    private <V> Map<ProxyTarget, V> merged(Kind kind, Map<ProxyTarget, V> earlier, Map<ProxyTarget, V> later) {
        return unshared.contains(kind) ? later : StateMaps.merged(earlier, later);
    }
}
