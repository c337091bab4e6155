package io.weir.engine.facts;

import io.weir.engine.facts.PeerFacts.SharedDrain;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import io.weir.policy.SharedFact;
import io.weir.policy.Transition;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;

/** Merges target states from the cluster into this node's state. Duplicate updates are harmless. */
final class PeerFold {

    private PeerFold() {}

    static State apply(State state, ClusterUpdate update, Map<ProxyTarget, Long> connections, long now) {
        State next = state.with(
                update.drainPeers().map(state.peers()::withDrainPeers).orElse(state.peers()));
        if (next.desired().isEmpty()) {
            return next;
        }
        for (SharedFact.Kind kind : update.unshared()) {
            next = switch (kind) {
                case HEALTH -> HealthFold.withoutReports(next, now);
                case CIRCUIT -> withoutPeerCircuits(next, update.self());
                case DRAIN -> withoutPeerDrains(next, update.self(), now);
                // The peers' health overrides are removed elsewhere, by HealthTrust.stopSharing().
                case FORCED -> next;
            };
        }
        Predicate<ProxyTarget> isConfigured = ConfiguredTargets.of(next.requireDesired(), next.observed())::contains;
        next = HealthFold.applyReports(next, StateMaps.filter(update.health(), isConfigured), update, now);
        next = applyForced(next, StateMaps.filter(update.forced(), isConfigured));
        next = applyCircuits(next, StateMaps.filter(update.circuits(), isConfigured), update, now);
        next = applyDrains(next, StateMaps.filter(update.drains(), isConfigured), connections, now);
        return applyCounts(next, StateMaps.filter(update.counts(), isConfigured));
    }

    private static State withoutPeerCircuits(State state, NodeId self) {
        Map<ProxyTarget, Circuit> local = new HashMap<>(state.conditions().circuits());
        state.peers().circuits().forEach((target, fact) -> {
            if (fact.open() && !fact.node().equals(self)) {
                local.remove(target);
            }
        });
        return state.with(state.conditions().withCircuits(local))
                .with(state.peers().withCircuits(Map.of()));
    }

    private static State withoutPeerDrains(State state, NodeId self, long now) {
        Map<ProxyTarget, Drain> drains = new HashMap<>(state.conditions().drains());
        state.peers().drains().forEach((target, shared) -> {
            if (shared.drain().isDrained() && !shared.drain().startedAt().node().equals(self)) {
                undrain(drains, target, now);
            }
        });
        return state.withDrains(drains).with(state.peers().withDrains(Map.of()));
    }

    private static State withChangedDrains(
            State state, Map<ProxyTarget, Drain> local, Map<ProxyTarget, SharedDrain> shared) {
        PeerFacts peers = state.peers();
        return shared.equals(peers.drains()) ? state : state.withDrains(local).with(peers.withDrains(shared));
    }

    private static void undrain(Map<ProxyTarget, Drain> drains, ProxyTarget target, long now) {
        drains.computeIfPresent(
                target, (_, drain) -> drain.on(new Drain.Event.Undrain(), now).state());
    }

    private static State applyForced(State state, Map<ProxyTarget, SharedFact.Forced> facts) {
        if (facts.isEmpty()) {
            return state;
        }
        Map<ProxyTarget, Boolean> forced = new HashMap<>(state.conditions().forced());
        facts.forEach((target, fact) ->
                forced.compute(target, (_, _) -> fact.healthy().orElse(null)));
        return state.with(state.conditions().withForced(forced));
    }

    private static State applyCircuits(
            State state, Map<ProxyTarget, SharedFact.Circuit> facts, ClusterUpdate update, long now) {
        Map<ProxyTarget, SharedFact.Circuit> known = new HashMap<>(state.peers().circuits());
        Map<ProxyTarget, Circuit> next = new HashMap<>();
        facts.forEach((target, fact) -> {
            if (!fact.equals(known.put(target, fact))) {
                Transition<Circuit> result = state.circuit(target).on(event(fact, update), state.breaker(target), now);
                next.put(target, result.state());
            }
        });
        return next.isEmpty()
                ? state
                : TargetFold.withCircuits(state, next, now).with(state.peers().withCircuits(known));
    }

    private static Circuit.Event event(SharedFact.Circuit fact, ClusterUpdate update) {
        if (!fact.open()) {
            return new Circuit.Event.PeerClosed(fact.node());
        }
        String reason = fact.node().equals(update.self())
                ? fact.reason()
                : fact.reason() + " (seen by " + update.names().apply(fact.node()) + ")";
        return new Circuit.Event.PeerOpened(fact.held(), reason);
    }

    private static State applyDrains(
            State state, Map<ProxyTarget, SharedFact.Drain> facts, Map<ProxyTarget, Long> connections, long now) {
        Map<ProxyTarget, SharedDrain> known = new HashMap<>(state.peers().drains());
        Map<ProxyTarget, Drain> drains = new HashMap<>(state.conditions().drains());
        facts.forEach((target, fact) -> {
            if (!fact.isDrained()) {
                known.put(target, new SharedDrain(fact, Map.of()));
                undrain(drains, target, now);
            } else if (!state.peers().hasDrain(target, fact)) {
                known.put(target, new SharedDrain(fact, Map.of()));
                long initial = connections.getOrDefault(target, 0L);
                var start = new Drain.Event.Start(fact.timeout(), initial, state.drainPeers());
                Transition<Drain> result = TargetFold.startDrain(drains.get(target), start, now);
                drains.put(target, result.state());
            }
        });
        return withChangedDrains(state, drains, known);
    }

    private static State applyCounts(State state, Map<ProxyTarget, ClusterUpdate.PeerCounts> facts) {
        Map<ProxyTarget, SharedDrain> known = new HashMap<>(state.peers().drains());
        Map<ProxyTarget, Drain> drains = new HashMap<>(state.conditions().drains());
        facts.forEach((target, counts) -> {
            SharedDrain before = known.get(target);
            if (before != null && before.drain().startedAt().equals(counts.drainId())) {
                known.put(target, new SharedDrain(before.drain(), counts.connections()));
                long added = counts.connections().entrySet().stream()
                        .filter(entry -> !before.connections().containsKey(entry.getKey()))
                        .mapToLong(Map.Entry::getValue)
                        .sum();
                drains.computeIfPresent(target, (_, drain) -> drain.joined(added));
            }
        });
        return withChangedDrains(state, drains, known);
    }
}
