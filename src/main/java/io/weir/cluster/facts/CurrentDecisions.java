package io.weir.cluster.facts;

import io.weir.engine.Conditions;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Decision;
import io.weir.policy.HealthTrack;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/** Collects this node's health results, open circuit breakers and drains, for the initial report to its peers. */
final class CurrentDecisions {

    private CurrentDecisions() {}

    static List<Decision> unreported(Conditions conditions, Set<SharedFact.Kind> kinds, FactStore store) {
        return of(conditions).stream()
                .filter(decision -> kinds.contains(decision.kind()))
                .filter(decision -> store.get(new FactKey(decision.target(), decision.kind()))
                        .filter(CurrentDecisions::isInEffect)
                        .isEmpty())
                .toList();
    }

    private static boolean isInEffect(SharedFact fact) {
        return fact instanceof SharedFact.Drain drain && drain.isDrained()
                || fact instanceof SharedFact.Circuit circuit && circuit.open();
    }

    private static List<Decision> of(Conditions conditions) {
        List<Decision> decisions = new ArrayList<>();
        conditions.health().forEach((target, health) -> {
            if (health.seenBy().isEmpty()) {
                decisions.add(
                        new Decision.Checked(target, health.status() == HealthTrack.Status.HEALTHY, health.error()));
            }
        });
        conditions.circuits().forEach((target, circuit) -> {
            if (circuit instanceof Circuit.Open open && open.held()) { // only breakers that an operator has opened
                decisions.add(new Decision.Opened(target, true, open.why()));
            }
        });
        conditions.drains().forEach((target, drain) -> {
            if (drain.withholdsWeight()) {
                decisions.add(new Decision.Drained(target, drain.course().timeout()));
            }
        });
        decisions.sort(Comparator.comparing(Decision::target));
        return decisions;
    }

    /**
     * Prepares the operator's changes from before a restart, such as drains, for sending to peers. Each change gets
     * timestamp 0, so that any newer change overrides it.
     */
    static Map<FactKey, SharedFact> asOldestFacts(Conditions conditions, NodeId self) {
        HybridTime oldest = new HybridTime(0, 0, self);
        Map<FactKey, SharedFact> facts = new TreeMap<>();
        BiConsumer<ProxyTarget, SharedFact> add = (target, fact) -> facts.put(new FactKey(target, fact.kind()), fact);
        conditions
                .forced()
                .forEach((target, healthy) -> add.accept(target, new SharedFact.Forced(Optional.of(healthy), oldest)));
        for (Decision decision : of(conditions)) {
            ProxyTarget target = decision.target();
            if (decision instanceof Decision.Drained drained) {
                add.accept(target, new SharedFact.Drain(oldest, LocalDecisions.timeout(drained), Optional.empty()));
            } else if (decision instanceof Decision.Opened opened) {
                add.accept(target, new SharedFact.Circuit(1, true, true, FactWriter.truncate(opened.why()), oldest));
            }
        }
        return facts;
    }
}
