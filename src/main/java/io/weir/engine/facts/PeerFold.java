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

/**
 * Applies the cluster's shared target state (health, overrides, circuits, drains) to the engine's state. An update may
 * include changes that this node made itself. Applying the same update twice changes nothing.
 */
final class PeerFold {

    private PeerFold() {}

    static State folded(State state, ClusterUpdate update, Map<ProxyTarget, Long> connections, long now) {
        State next =
                state.with(update.draining().map(state.peers()::withDraining).orElse(state.peers()));
        if (next.desired().isEmpty()) {
            return next;
        }
        for (SharedFact.Kind kind : update.unshared()) {
            next = switch (kind) {
                case HEALTH -> HealthFold.withoutReports(next, now);
                case CIRCUIT -> withoutPeerCircuits(next, update.self());
                case DRAIN -> withoutPeerDrains(next, update.self(), now);
                // Nothing to do here: HealthTrust.stopSharing() removes the health overrides that came from peers.
                case FORCED -> next;
            };
        }
        Predicate<ProxyTarget> isConfigured = ConfiguredTargets.of(next.requireDesired(), next.observed())::contains;
        next = HealthFold.reported(next, StateMaps.only(update.health(), isConfigured), update, now);
        next = forced(next, StateMaps.only(update.forced(), isConfigured));
        next = circuits(next, StateMaps.only(update.circuits(), isConfigured), update, now);
        next = drains(next, StateMaps.only(update.drains(), isConfigured), connections, now);
        return counts(next, StateMaps.only(update.counts(), isConfigured));
    }

    private static State withoutPeerCircuits(State state, NodeId self) {
        Map<ProxyTarget, Circuit> own = new HashMap<>(state.conditions().circuits());
        state.peers().circuits().forEach((target, fact) -> {
            if (fact.open() && !fact.node().equals(self)) {
                own.remove(target);
            }
        });
        return state.with(state.conditions().withCircuits(own))
                .with(state.peers().withCircuits(Map.of()));
    }

    private static State withoutPeerDrains(State state, NodeId self, long now) {
        Map<ProxyTarget, Drain> drains = new HashMap<>(state.conditions().drains());
        state.peers().drains().forEach((target, shared) -> {
            if (shared.drain().isDrained() && !shared.drain().began().node().equals(self)) {
                undrain(drains, target, now);
            }
        });
        return state.withDrains(drains).with(state.peers().withDrains(Map.of()));
    }

    private static State withChangedDrains(
            State state, Map<ProxyTarget, Drain> own, Map<ProxyTarget, SharedDrain> all) {
        PeerFacts peers = state.peers();
        return all.equals(peers.drains()) ? state : state.withDrains(own).with(peers.withDrains(all));
    }

    private static void undrain(Map<ProxyTarget, Drain> drains, ProxyTarget target, long now) {
        drains.computeIfPresent(
                target, (_, drain) -> drain.on(new Drain.Event.Undrain(), now).state());
    }

    private static State forced(State state, Map<ProxyTarget, SharedFact.Forced> facts) {
        if (facts.isEmpty()) {
            return state;
        }
        Map<ProxyTarget, Boolean> forced = new HashMap<>(state.conditions().forced());
        facts.forEach((target, fact) ->
                forced.compute(target, (_, _) -> fact.healthy().orElse(null)));
        return state.with(state.conditions().withForced(forced));
    }

    private static State circuits(
            State state, Map<ProxyTarget, SharedFact.Circuit> facts, ClusterUpdate update, long now) {
        Map<ProxyTarget, SharedFact.Circuit> known = new HashMap<>(state.peers().circuits());
        Map<ProxyTarget, Circuit> next = new HashMap<>();
        facts.forEach((target, fact) -> {
            if (!fact.equals(known.put(target, fact))) {
                Transition<Circuit> to = state.circuit(target).on(event(fact, update), state.breaker(target), now);
                next.put(target, to.state());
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
        String why = fact.node().equals(update.self())
                ? fact.why()
                : fact.why() + " (seen by " + update.names().apply(fact.node()) + ")";
        return new Circuit.Event.PeerOpened(fact.held(), why);
    }

    private static State drains(
            State state, Map<ProxyTarget, SharedFact.Drain> facts, Map<ProxyTarget, Long> connections, long now) {
        Map<ProxyTarget, SharedDrain> known = new HashMap<>(state.peers().drains());
        Map<ProxyTarget, Drain> drains = new HashMap<>(state.conditions().drains());
        facts.forEach((target, fact) -> {
            if (!fact.isDrained()) {
                known.put(target, new SharedDrain(fact, Map.of()));
                undrain(drains, target, now);
            } else if (!state.peers().knows(target, fact)) {
                known.put(target, new SharedDrain(fact, Map.of()));
                long initial = connections.getOrDefault(target, 0L);
                var start = new Drain.Event.Start(fact.timeout(), initial, state.drainingPeers());
                Transition<Drain> to = TargetFold.startDrain(drains.get(target), start, now);
                drains.put(target, to.state());
            }
        });
        return withChangedDrains(state, drains, known);
    }

    private static State counts(State state, Map<ProxyTarget, ClusterUpdate.PeersCounted> facts) {
        Map<ProxyTarget, SharedDrain> known = new HashMap<>(state.peers().drains());
        Map<ProxyTarget, Drain> drains = new HashMap<>(state.conditions().drains());
        facts.forEach((target, counted) -> {
            SharedDrain before = known.get(target);
            if (before != null && before.drain().began().equals(counted.drain())) {
                known.put(target, new SharedDrain(before.drain(), counted.connections()));
                long joined = counted.connections().entrySet().stream()
                        .filter(entry -> !before.connections().containsKey(entry.getKey()))
                        .mapToLong(Map.Entry::getValue)
                        .sum();
                drains.computeIfPresent(target, (_, drain) -> drain.joined(joined));
            }
        });
        return withChangedDrains(state, drains, known);
    }
}
