package io.weir.cluster.facts;

import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.ClusterUpdate.PeerCounts;
import io.weir.engine.facts.DrainPeers;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/** Notifies this node when a peer changes the state of a target. The callbacks must not block. */
public record EngineFactListener(
        NodeId self, Function<NodeId, String> names, Consumer<ClusterUpdate> engine, Supplier<LocalChecks> checks) {

    /**
     * Passes the targets' cluster-wide state, such as health, to the engine. Passing the same state twice is harmless.
     */
    void apply(Map<FactKey, SharedFact> facts) {
        Map<ProxyTarget, SharedFact.Health> health = new HashMap<>();
        Map<ProxyTarget, SharedFact.Circuit> circuits = new HashMap<>();
        Map<ProxyTarget, SharedFact.Drain> drains = new HashMap<>();
        Map<ProxyTarget, SharedFact.Forced> forced = new HashMap<>();
        facts.forEach((key, fact) -> {
            switch (fact) {
                case SharedFact.Health result -> health.put(key.target(), result);
                case SharedFact.Circuit circuit -> circuits.put(key.target(), circuit);
                case SharedFact.Drain drain -> drains.put(key.target(), drain);
                case SharedFact.Forced override -> forced.put(key.target(), override);
            }
        });
        engine.accept(
                new ClusterUpdate(self, health, circuits, drains, forced, Map.of(), Optional.empty(), Set.of(), names));
    }

    /** Reports the peers that take part in drains. A drain waits for the connections on all of these peers to end. */
    void participants(DrainPeers peers) {
        engine.accept(ClusterUpdate.ofDraining(self, peers));
    }

    /** Reports each peer's open connections to a draining target. The start time identifies the drain. */
    void drainCounts(ProxyTarget target, HybridTime drainStart, Map<NodeId, Long> connections) {
        engine.accept(ClusterUpdate.ofCounts(self, target, new PeerCounts(drainStart, connections)));
    }

    void recheck(Set<ProxyTarget> targets) {
        checks.get().recheck(targets);
    }

    /** Called when sharing is turned off for these kinds of state. The engine then discards the peers' values. */
    void sharingDisabled(Set<Kind> kinds) {
        engine.accept(ClusterUpdate.without(self, kinds));
    }

    void setRemoteCheckers(Map<ProxyTarget, Set<NodeId>> targets) {
        checks.get().setRemoteCheckers(targets);
    }
}
