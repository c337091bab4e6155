package io.weir.engine.facts;

import io.weir.engine.HealthStatus;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import io.weir.policy.SharedFact;
import io.weir.policy.UnhealthyOrigin;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Health check results from this node and from the cluster.
 *
 * @param local this node's results; UNKNOWN with an error means that the check could not run
 * @param localFaults the targets that this host has no route or link to
 * @param reports the cluster's latest report on each target
 */
public record CheckResults(
        Map<ProxyTarget, HealthStatus> local, Set<ProxyTarget> localFaults, Map<ProxyTarget, Report> reports) {

    static final CheckResults NONE = new CheckResults(Map.of(), Set.of(), Map.of());

    /**
     * @param peer the node that reported the health; empty for this node
     * @param awaitsCheck whether the report is a failure that this node has not yet verified with its own check
     */
    record Report(SharedFact.Health fact, Optional<NodeId> peer, String peerName, boolean awaitsCheck) {

        Report verified() {
            return new Report(fact, peer, peerName, false);
        }
    }

    public CheckResults {
        local = Map.copyOf(local);
        localFaults = Set.copyOf(localFaults);
        reports = Map.copyOf(reports);
    }

    @Nullable
    HealthStatus health(ProxyTarget target, long now) {
        Report report = reports.get(target);
        HealthStatus localResult = local.get(target);
        // Use the first of these that exists:
        // 1. a status that an operator has broadcast
        // 2. a peer's failure report, until this node has rechecked the target
        // 3. this node's own check result
        // 4. any other report from a peer
        if (report != null
                && (report.fact.manual() || report.awaitsCheck || localResult == null && report.peer.isPresent())) {
            Status status = report.fact.healthy() ? Status.HEALTHY : Status.UNHEALTHY;
            return new HealthStatus(status, report.fact.error(), now, report.peer);
        }
        return localResult == null || localResult.status() == Status.UNKNOWN ? null : localResult;
    }

    public String errorText(ProxyTarget target, HealthStatus health) {
        return health.text(peer -> reports.get(target) instanceof Report report ? report.peerName : peer.name());
    }

    UnhealthyOrigin origin(ProxyTarget target) {
        Report report = reports.get(target);
        if (report != null && report.awaitsCheck) {
            return hasStatus(target, Status.HEALTHY) ? UnhealthyOrigin.REPORTED : UnhealthyOrigin.NONE;
        }
        boolean isUnchecked = hasStatus(target, Status.UNKNOWN) && (report == null || !report.fact.manual());
        return isUnchecked ? UnhealthyOrigin.UNCHECKED : UnhealthyOrigin.NONE;
    }

    public Status status(ProxyTarget target) {
        return Optional.ofNullable(local.get(target)).map(HealthStatus::status).orElse(Status.UNKNOWN);
    }

    public String error(ProxyTarget target) {
        return Optional.ofNullable(local.get(target)).map(HealthStatus::error).orElse("");
    }

    boolean hasStatus(ProxyTarget target, Status status) {
        return local.get(target) instanceof HealthStatus result && result.status() == status;
    }

    /** Returns the peers' failure reports that this node must now verify with its own health check. */
    public Map<ProxyTarget, SharedFact.Health> awaitingCheck() {
        Map<ProxyTarget, SharedFact.Health> failures = new HashMap<>();
        reports.forEach((target, report) -> {
            if (report.awaitsCheck) {
                failures.put(target, report.fact);
            }
        });
        return failures;
    }

    /** Whether the target is healthy here and no node reports a failed check. */
    public boolean isUndisputed(ProxyTarget target) {
        Report report = reports.get(target);
        return hasStatus(target, Status.HEALTHY) && (report == null || report.fact.healthy() || report.fact.manual());
    }

    boolean isFailedForPeer(ProxyTarget target) {
        Report report = reports.get(target);
        return report != null && !report.fact.healthy() && (report.peer.isPresent() || report.fact.manual());
    }

    public boolean awaitsFirstCheck(ProxyTarget target) {
        return hasStatus(target, Status.UNKNOWN) && error(target).isEmpty();
    }

    boolean isEmpty() {
        return local.isEmpty() && reports.isEmpty();
    }

    CheckResults withReports(Map<ProxyTarget, Report> updated) {
        return new CheckResults(local, localFaults, updated);
    }

    CheckResults filter(Predicate<ProxyTarget> keep) {
        Set<ProxyTarget> faults = localFaults.stream().filter(keep).collect(Collectors.toSet());
        return new CheckResults(StateMaps.filter(local, keep), faults, StateMaps.filter(reports, keep));
    }
}
