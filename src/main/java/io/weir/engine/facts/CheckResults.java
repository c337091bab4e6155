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

/**
 * The results of this node's own checks and the reports of the cluster. The health of a target is the first of these that exists:
 *
 * <ol>
 *   <li>what an operator has broadcast, until a check sees the target change
 *   <li>a peer's report of a failure, until this node has checked again
 *   <li>this node's own result
 *   <li>a peer's report, if this node does not check the target at all
 * </ol>
 *
 * @param own UNKNOWN while the first check of a new target has no result; with an error if that check could not be made
 * @param localFaults the targets whose own check failed because this host has no route or link to them
 * @param reports the latest fact of the cluster about each target
 */
public record CheckResults(
        Map<ProxyTarget, HealthStatus> own, Set<ProxyTarget> localFaults, Map<ProxyTarget, Report> reports) {

    static final CheckResults NONE = new CheckResults(Map.of(), Set.of(), Map.of());

    /**
     * @param peer the author of the fact; empty: this node
     * @param awaitsCheck whether it is a failure that this node has neither confirmed nor refuted yet
     */
    record Report(SharedFact.Health fact, Optional<NodeId> peer, String peerName, boolean awaitsCheck) {

        Report checked() {
            return new Report(fact, peer, peerName, false);
        }
    }

    public CheckResults {
        own = Map.copyOf(own);
        localFaults = Set.copyOf(localFaults);
        reports = Map.copyOf(reports);
    }

    /** Empty if nothing is known of the target. */
    Optional<HealthStatus> health(ProxyTarget target, long now) {
        Report report = reports.get(target);
        HealthStatus here = own.get(target);
        if (report != null && (report.fact.byHand() || report.awaitsCheck || here == null && report.peer.isPresent())) {
            Status status = report.fact.healthy() ? Status.HEALTHY : Status.UNHEALTHY;
            return Optional.of(new HealthStatus(status, report.fact.error(), now, report.peer));
        }
        return Optional.ofNullable(here).filter(result -> result.status() != Status.UNKNOWN);
    }

    /** The error of a target's {@link #health}, with the name of the peer that saw it. */
    public String text(ProxyTarget target, HealthStatus health) {
        return health.text(peer ->
                Optional.ofNullable(reports.get(target)).map(Report::peerName).orElse(peer.name()));
    }

    UnhealthyOrigin doubt(ProxyTarget target) {
        Report report = reports.get(target);
        if (report != null && report.awaitsCheck) {
            return is(target, Status.HEALTHY) ? UnhealthyOrigin.REPORTED : UnhealthyOrigin.NONE;
        }
        return is(target, Status.UNKNOWN) && (report == null || !report.fact.byHand())
                ? UnhealthyOrigin.UNCHECKED
                : UnhealthyOrigin.NONE;
    }

    /** This node's own result; UNKNOWN without one. */
    public Status status(ProxyTarget target) {
        return Optional.ofNullable(own.get(target)).map(HealthStatus::status).orElse(Status.UNKNOWN);
    }

    /** The error of this node's own result; empty without one. */
    public String error(ProxyTarget target) {
        return Optional.ofNullable(own.get(target)).map(HealthStatus::error).orElse("");
    }

    /** Whether this node checks the target, and has this result. */
    boolean is(ProxyTarget target, Status status) {
        HealthStatus here = own.get(target);
        return here != null && here.status() == status;
    }

    /** The failures that peers have reported, and that this node must check at once. */
    public Map<ProxyTarget, SharedFact.Health> awaitingCheck() {
        Map<ProxyTarget, SharedFact.Health> failures = new HashMap<>();
        reports.forEach((target, report) -> {
            if (report.awaitsCheck) {
                failures.put(target, report.fact);
            }
        });
        return failures;
    }

    /** Whether this node may leave the checks of a target to peers: it has passed here, and no node sees it fail. */
    public boolean isUndisputed(ProxyTarget target) {
        Report report = reports.get(target);
        return is(target, Status.HEALTHY) && (report == null || report.fact.healthy() || report.fact.byHand());
    }

    /** Whether a peer has seen the target fail, and none has seen it pass since. */
    boolean isFailedForPeer(ProxyTarget target) {
        Report report = reports.get(target);
        return report != null && !report.fact.healthy() && (report.peer.isPresent() || report.fact.byHand());
    }

    /** Whether the target is new and its first check has not ended. */
    public boolean awaitsFirstCheck(ProxyTarget target) {
        return is(target, Status.UNKNOWN) && error(target).isEmpty();
    }

    boolean isEmpty() {
        return own.isEmpty() && reports.isEmpty();
    }

    /** Of these targets only. */
    CheckResults only(Predicate<ProxyTarget> kept) {
        return new CheckResults(
                ConditionCopies.only(own, kept),
                localFaults.stream().filter(kept).collect(Collectors.toSet()),
                ConditionCopies.only(reports, kept));
    }
}
