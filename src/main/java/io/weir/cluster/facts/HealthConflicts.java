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

/** Finds targets that are healthy on one node but unhealthy on another. For diagnosis only. */
final class HealthConflicts {

    /** The maximum number of check results per message, chosen to fit into one frame. */
    static final int MAX_RESULTS = 64;

    private static final long INTERVAL_MS = 1_000;
    private static final long LIFETIME_MS = 3 * INTERVAL_MS;

    private record PeerReport(List<Decision.Checked> results, long receivedAt) {}

    private final FactStore store;
    private final LocalDecisions local;
    private final HealthTrust trust;
    private final Map<NodeId, PeerReport> reports = new TreeMap<>();

    /** For each target, the time at which this node's check result began to contradict the cluster's shared result. */
    private Map<ProxyTarget, Long> conflictSince = Map.of();

    private List<Decision.Checked> localConflicts = List.of();
    private long nextReportAt = Long.MIN_VALUE;

    HealthConflicts(FactStore store, LocalDecisions local, HealthTrust trust) {
        this.store = store;
        this.local = local;
        this.trust = trust;
    }

    Optional<byte[]> tick(long now) {
        if (now < nextReportAt) {
            return Optional.empty();
        }
        nextReportAt = now + INTERVAL_MS;
        reports.values().removeIf(report -> now - report.receivedAt() > LIFETIME_MS);
        List<Decision.Checked> differing = conflictingResults().toList();
        Map<ProxyTarget, Long> before = conflictSince;
        conflictSince = new HashMap<>();
        differing.forEach(result -> conflictSince.put(result.target(), before.getOrDefault(result.target(), now)));
        localConflicts = differing.stream()
                .filter(result -> result.healthy()
                        || now - conflictSince.getOrDefault(result.target(), now)
                                > trust.assignment.recoveryMs(result.target()))
                .limit(MAX_RESULTS)
                .toList();
        return localConflicts.isEmpty() ? Optional.empty() : Optional.of(FactWriter.results(localConflicts));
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
                .filter(fact -> fact.healthy() != result.healthy() && !fact.manual());
    }

    void onResults(NodeId peer, List<Decision.Checked> results, long now) {
        reports.put(peer, new PeerReport(results, now));
    }

    List<Disagreement> disagreements() {
        Map<ProxyTarget, Disagreement> byTarget = new TreeMap<>();
        reports.forEach((peer, report) -> report.results()
                .forEach(theirs -> local.result(theirs.target())
                        .filter(ours -> ours.healthy() != theirs.healthy())
                        .ifPresent(ours -> byTarget.put(ours.target(), new Disagreement(ours, peer, theirs)))));
        for (Decision.Checked ours : localConflicts) {
            SharedFact.Health fact = conflictingFact(ours).orElse(null);
            if (fact != null && trust.isTrusted(fact, ours.target())) {
                Decision.Checked theirs = new Decision.Checked(ours.target(), fact.healthy(), fact.error());
                byTarget.put(ours.target(), new Disagreement(ours, fact.node(), theirs));
            }
        }
        return List.copyOf(byTarget.values());
    }
}
