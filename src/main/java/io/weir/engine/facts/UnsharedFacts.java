package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.engine.facts.PeerFacts.Elsewhere;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.util.HashMap;
import java.util.Map;

/** Forgets the peers' facts of kinds that are no longer shared. What this node found or began itself stays. */
final class UnsharedFacts {

    private UnsharedFacts() {}

    static State forgotten(State state, Event.PeerNews news, long now) {
        State next = state;
        for (Kind kind : news.unshared()) {
            next = switch (kind) {
                case HEALTH -> HealthFold.withoutReports(next, now);
                case CIRCUIT -> withoutCircuits(next, news.self());
                case DRAIN -> withoutDrains(next, news.self(), now);
                case FORCED -> next; // the exchange releases what peers have forced
            };
        }
        return next;
    }

    private static State withoutCircuits(State state, NodeId self) {
        Map<ProxyTarget, SharedFact.Circuit> heard = state.peers().circuits();
        Conditions conditions = state.conditions();
        Map<ProxyTarget, Circuit> own = new HashMap<>(conditions.circuits());
        heard.forEach((target, fact) -> {
            if (fact.open() && !fact.node().equals(self)) {
                own.remove(target);
            }
        });
        return state.with(conditions.withCircuits(own)).with(state.peers().withCircuits(Map.of()));
    }

    private static State withoutDrains(State state, NodeId self, long now) {
        Map<ProxyTarget, Elsewhere> heard = state.peers().drains();
        Map<ProxyTarget, Drain> drains = new HashMap<>(state.conditions().drains());
        heard.forEach((target, elsewhere) -> {
            if (elsewhere.drain().isDrained()
                    && !elsewhere.drain().began().node().equals(self)) {
                drains.computeIfPresent(
                        target,
                        (_, drain) -> drain.on(new Drain.Event.Undrain(), now).state());
            }
        });
        return state.with(state.conditions().withDrains(drains))
                .with(state.peers().withDrains(Map.of()));
    }
}
