package io.weir.cluster.facts;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.SharedFact;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds targets that pass their health check on one node but fail it on another. This is only for diagnosis.
 *
 * <p>To reveal such conflicts, nodes report every second where their own results differ from the shared health state.
 */
final class HealthConflicts {

    /** The maximum number of check results per message, chosen to fit into one frame. */
    static final int LIMIT = 64;

    private static final long INTERVAL_MS = 1_000;
    private static final long LIFETIME_MS = 3 * INTERVAL_MS;

    private record PeerReport(List<Decision.Checked> results, long at) {}

    private final FactStore store;
    private final LocalDecisions local;
    private final HealthTrust trust;
    private final Map<NodeId, PeerReport> reports = new TreeMap<>();

    /** For each target, the time at which this node's check result began to contradict the cluster's shared result. */
    private Map<ProxyTarget, Long> since = Map.of();

    private List<Decision.Checked> own = List.of();
    private long nextAt = Long.MIN_VALUE;

    HealthConflicts(FactStore store, LocalDecisions local, HealthTrust trust) {
        this.store = store;
        this.local = local;
        this.trust = trust;
    }

    Optional<byte[]> tick(long now) {
        if (now < nextAt) {
            return Optional.empty();
        }
        nextAt = now + INTERVAL_MS;
        reports.values().removeIf(last -> now - last.at() > LIFETIME_MS);
        List<Decision.Checked> differing = conflictingResults().toList();
        Map<ProxyTarget, Long> before = since;
        since = new HashMap<>();
        differing.forEach(result -> since.put(result.target(), before.getOrDefault(result.target(), now)));
        own = differing.stream()
                .filter(result -> result.healthy()
                        || now - since.getOrDefault(result.target(), now)
                                > trust.assignment.recoveryMs(result.target()))
                .limit(LIMIT)
                .toList();
        return own.isEmpty() ? Optional.empty() : Optional.of(FactWriter.results(own));
    }

    List<Decision> overruledFailures() {
        return conflictingResults().filter(result -> !result.healthy()).collect(Collectors.toList());
    }

    private Stream<Decision.Checked> conflictingResults() {
        return local.results(result -> conflictingFact(result).isPresent());
    }

    private Optional<SharedFact.Health> conflictingFact(Decision.Checked result) {
        return store.get(new FactKey(result.target(), SharedFact.Kind.HEALTH))
                .map(SharedFact.Health.class::cast)
                .filter(fact -> fact.healthy() != result.healthy() && !fact.byHand());
    }

    void received(NodeId peer, List<Decision.Checked> results, long now) {
        reports.put(peer, new PeerReport(results, now));
    }

    List<Disagreement> disagreements() {
        Map<ProxyTarget, Disagreement> all = new TreeMap<>();
        reports.forEach((peer, last) -> last.results()
                .forEach(there -> local.result(there.target())
                        .filter(here -> here.healthy() != there.healthy())
                        .ifPresent(here -> all.put(here.target(), new Disagreement(here, peer, there)))));
        for (Decision.Checked here : own) {
            SharedFact.Health fact = conflictingFact(here).orElse(null);
            if (fact != null && trust.isTrusted(fact, here.target())) {
                Decision.Checked there = new Decision.Checked(here.target(), fact.healthy(), fact.error());
                all.put(here.target(), new Disagreement(here, fact.node(), there));
            }
        }
        return List.copyOf(all.values());
    }
}
