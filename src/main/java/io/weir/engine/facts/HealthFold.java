package io.weir.engine.facts;

import io.weir.engine.HealthStatus;
import io.weir.engine.facts.CheckResults.Report;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.NodeId;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import io.weir.policy.UnhealthyOrigin;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Merges this node's health check results with its peers' reports. See {@link CheckResults} for precedence. */
final class HealthFold {

    private static final HealthStatus UNCHECKED = new HealthStatus(Status.UNKNOWN, "", 0);

    private HealthFold() {}

    static State checked(State state, Event.HealthChanged changed, long now) {
        CheckResults before = state.checks();
        Map<ProxyTarget, HealthStatus> own = new HashMap<>(before.own());
        Set<ProxyTarget> localFaults = new HashSet<>(before.localFaults());
        Map<ProxyTarget, Report> reports = new HashMap<>(before.reports());
        changed.targets().forEach((target, change) -> {
            boolean isUnchecked = before.is(target, Status.UNKNOWN);
            // An empty "change" means that the target's checks have stopped, so its status is dropped. But keep the
            // status UNKNOWN (not checked yet). The checks may have stopped because the target was removed, and the
            // target may have been added again since then. It must then stay UNKNOWN, so that it waits for its first
            // check.
            if (change.isEmpty() && !isUnchecked) {
                own.remove(target);
                localFaults.remove(target);
            }
            change.filter(result -> isUnchecked || result.status() != Status.UNKNOWN)
                    .ifPresent(result -> {
                        own.put(target, new HealthStatus(result.status(), result.error(), now));
                        if (result.isLocalFault()) {
                            localFaults.add(target);
                        } else {
                            localFaults.remove(target);
                        }
                    });
            if (change.filter(result -> result.status() == Status.UNKNOWN).isEmpty()) {
                reports.computeIfPresent(target, (_, report) -> report.checked());
            }
        });
        CheckResults after = new CheckResults(own, localFaults, reports);
        return with(state, after, changed.targets().keySet(), now);
    }

    static State reported(State state, ClusterUpdate update, long now) {
        CheckResults before = state.checks();
        Map<ProxyTarget, Report> changed = new HashMap<>();
        update.health().forEach((target, fact) -> {
            Report known = before.reports().get(target);
            if (known == null || !known.fact().equals(fact)) {
                Optional<NodeId> peer = Optional.of(fact.node()).filter(node -> !node.equals(update.self()));
                boolean isFailure = peer.isPresent() && !fact.healthy() && !fact.byHand();
                boolean awaitsCheck =
                        isFailure && before.own().containsKey(target) && !before.is(target, Status.UNHEALTHY);
                changed.put(
                        target, new Report(fact, peer, peer.map(update.names()).orElse(""), awaitsCheck));
            }
        });
        if (changed.isEmpty()) {
            return state;
        }
        Map<ProxyTarget, Report> reports = ConditionCopies.merged(before.reports(), changed);
        return with(state, new CheckResults(before.own(), before.localFaults(), reports), changed.keySet(), now);
    }

    /** Discards the peers' health reports, so that only this node's own health checks count. */
    static State withoutReports(State state, long now) {
        CheckResults before = state.checks();
        CheckResults after = new CheckResults(before.own(), before.localFaults(), Map.of());
        return with(state, after, before.reports().keySet(), now);
    }

    /**
     * Marks the targets in {@code added} as unchecked, so that they get no connections before their first health check.
     * Requires that {@code state.desired()} is present.
     *
     * <p>Existing targets are not marked. If health checks are turned on for them, they keep serving until a check
     * fails.
     */
    static CheckResults withUnchecked(State state, Set<ProxyTarget> added) {
        Desired desired = state.desired().orElseThrow();

        Set<String> proxies = added.stream().map(ProxyTarget::proxy).collect(Collectors.toSet());
        Map<ProxyTarget, HealthStatus> own = new HashMap<>(state.checks().own());
        Set<ProxyTarget> seen = new HashSet<>(); // if a target is listed twice, only its first entry counts
        for (Proxy proxy : desired.proxies()) {
            if (proxies.contains(proxy.name()) && proxy.isChecked(desired.settings())) {
                proxy.targets().forEach(target -> {
                    boolean isChecked = target.healthCheck()
                                    .orElse(proxy.healthDefaults(desired.settings()))
                                    .type()
                            != HealthCheck.Type.NONE;
                    for (Endpoint endpoint : TargetEndpoints.endpoints(target, state.observed())) {
                        ProxyTarget key = new ProxyTarget(proxy.name(), endpoint);
                        if (added.contains(key) && seen.add(key) && isChecked) {
                            own.putIfAbsent(key, UNCHECKED);
                        }
                    }
                });
            }
        }
        return new CheckResults(
                own, state.checks().localFaults(), state.checks().reports());
    }

    /**
     * Applies new lists of discovered targets. If the proxy has health checks, a new target waits for its first check
     * and then begins slow start. A returning target counts as new, because another server may now have its address.
     */
    static State discovered(State state, Map<String, Listing> sources, long now) {
        State next = state.with(state.observed().withSources(sources));
        Set<ProxyTarget> joined = new HashSet<>();
        state.desired()
                .ifPresent(desired -> desired.proxies().stream()
                        .filter(proxy -> proxy.isChecked(desired.settings())
                                && proxy.names().anyMatch(name -> sources.containsKey(name.host())))
                        .forEach(proxy -> {
                            Set<Endpoint> before = TargetEndpoints.endpoints(proxy, state.observed())
                                    .collect(Collectors.toSet());
                            TargetEndpoints.endpoints(proxy, next.observed())
                                    .filter(endpoint -> !before.contains(endpoint))
                                    .forEach(endpoint -> joined.add(new ProxyTarget(proxy.name(), endpoint)));
                        }));
        State marked = next.withConfiguredTargetsOnly().withUnchecked(joined);
        Map<ProxyTarget, Long> backSince = new HashMap<>(marked.conditions().backSince());
        joined.stream()
                .filter(target -> marked.checks().is(target, Status.UNKNOWN))
                .forEach(target -> backSince.put(target, now));
        return marked.with(marked.conditions().withBackSince(backSince));
    }

    /** Stores health check results, and begins slow start for targets that are no longer down. */
    private static State with(State state, CheckResults results, Set<ProxyTarget> changed, long now) {
        Map<ProxyTarget, HealthStatus> health = new HashMap<>(state.conditions().health());
        Map<ProxyTarget, Long> backSince = new HashMap<>(state.conditions().backSince());
        for (ProxyTarget target : changed) {
            Optional<HealthStatus> before = Optional.ofNullable(health.remove(target));
            Optional<HealthStatus> after = results.health(target, now);
            after.ifPresent(found -> {
                long since = before.filter(last -> last.status() == found.status())
                        .map(HealthStatus::since)
                        .orElse(now);
                health.put(target, new HealthStatus(found.status(), found.error(), since, found.seenBy()));
            });
            if (isDown(after, results.doubt(target))) {
                backSince.remove(target);
            } else if (after.isPresent() && isDown(before, state.checks().doubt(target))) {
                backSince.put(target, now);
            } else if (state.checks().is(target, Status.UNKNOWN)) {
                // This is the target's first check result. If the target is in slow start, count the slow start period
                // from now.
                backSince.replace(target, now);
            }
        }
        return state.with(results).with(state.conditions().withHealth(health).withBackSince(backSince));
    }

    /**
     * Whether the target is certainly down. A peer's failure report counts only after this node has verified it. The
     * reason is that a target begins slow start whenever it stops being down. If a false report counted, a healthy
     * target would go through slow start afterwards.
     */
    private static boolean isDown(Optional<HealthStatus> health, UnhealthyOrigin doubt) {
        return doubt == UnhealthyOrigin.NONE
                && health.filter(known -> known.status() == Status.UNHEALTHY).isPresent();
    }
}
