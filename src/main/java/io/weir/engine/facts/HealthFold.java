package io.weir.engine.facts;

import io.weir.engine.HealthStatus;
import io.weir.engine.facts.CheckResults.Report;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.NodeId;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import io.weir.policy.SharedFact;
import io.weir.policy.UnhealthyOrigin;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Merges this node's health check results with its peers' reports. See {@link CheckResults} for precedence. */
final class HealthFold {

    private static final HealthStatus UNCHECKED = new HealthStatus(Status.UNKNOWN, "", 0);

    private HealthFold() {}

    static State applyChecks(State state, Event.HealthChanged changed, long now) {
        CheckResults before = state.checks();
        Map<ProxyTarget, HealthStatus> local = new HashMap<>(before.local());
        Set<ProxyTarget> localFaults = new HashSet<>(before.localFaults());
        Map<ProxyTarget, Report> reports = new HashMap<>(before.reports());
        changed.targets().forEach((target, change) -> {
            boolean isUnchecked = before.hasStatus(target, Status.UNKNOWN);
            Event.HealthChanged.Result result = change.orElse(null);
            // A null result means that the checks have stopped, so forget the target's health. If the target was never
            // checked, remember that, so that it still needs a check if it is added again.
            if (result == null && !isUnchecked) {
                local.remove(target);
                localFaults.remove(target);
            } else if (result != null && (isUnchecked || result.status() != Status.UNKNOWN)) {
                local.put(target, new HealthStatus(result.status(), result.error(), now));
                if (result.isLocalFault()) {
                    localFaults.add(target);
                } else {
                    localFaults.remove(target);
                }
            }
            if (result == null || result.status() != Status.UNKNOWN) {
                reports.computeIfPresent(target, (_, report) -> report.verified());
            }
        });
        CheckResults after = new CheckResults(local, localFaults, reports);
        return update(state, after, changed.targets().keySet(), now);
    }

    static State applyReports(State state, Map<ProxyTarget, SharedFact.Health> facts, ClusterUpdate update, long now) {
        CheckResults before = state.checks();
        Map<ProxyTarget, Report> changed = new HashMap<>();
        facts.forEach((target, fact) -> {
            Report known = before.reports().get(target);
            if (known == null || !known.fact().equals(fact)) {
                Optional<NodeId> peer = Optional.of(fact.node()).filter(node -> !node.equals(update.self()));
                boolean isFailure = peer.isPresent() && !fact.healthy() && !fact.manual();
                boolean awaitsCheck =
                        isFailure && before.local().containsKey(target) && !before.hasStatus(target, Status.UNHEALTHY);
                changed.put(
                        target, new Report(fact, peer, peer.map(update.names()).orElse(""), awaitsCheck));
            }
        });
        if (changed.isEmpty()) {
            return state;
        }
        return update(state, before.withReports(StateMaps.merged(before.reports(), changed)), changed.keySet(), now);
    }

    static State withoutReports(State state, long now) {
        CheckResults before = state.checks();
        return update(state, before.withReports(Map.of()), before.reports().keySet(), now);
    }

    /**
     * Marks new targets as unchecked, so that they get no connections before their first health check. Existing targets
     * stay in service, even if checks have just been enabled.
     */
    static State withUnchecked(State state, Set<ProxyTarget> added) {
        if (added.isEmpty()) {
            return state;
        }
        CheckResults before = state.checks();

        Set<String> proxies = added.stream().map(ProxyTarget::proxy).collect(Collectors.toSet());
        Map<ProxyTarget, HealthStatus> local = new HashMap<>(before.local());
        Set<ProxyTarget> seen = new HashSet<>(); // if a target is listed twice, only its first entry counts
        for (Proxy proxy : state.proxies()) {
            if (proxies.contains(proxy.name()) && proxy.isChecked(state.settings())) {
                HealthCheck defaults = proxy.healthDefaults(state.settings());
                proxy.targets().forEach(target -> {
                    boolean isChecked = target.healthCheck().orElse(defaults).type() != HealthCheck.Type.NONE;
                    for (Endpoint endpoint : state.observed().endpoints(target)) {
                        ProxyTarget key = new ProxyTarget(proxy.name(), endpoint);
                        if (added.contains(key) && seen.add(key) && isChecked) {
                            local.putIfAbsent(key, UNCHECKED);
                        }
                    }
                });
            }
        }
        return state.with(new CheckResults(local, before.localFaults(), before.reports()));
    }

    /**
     * Applies new target lists from service discovery. Each new target waits for its first health check, and then
     * begins slow start. A removed target that reappears counts as new, because another server may now have its
     * address.
     */
    static State applyDiscovery(State state, Map<String, Listing> sources, long now) {
        State next = state.with(state.observed().withSources(sources));
        Set<ProxyTarget> added = new HashSet<>();
        for (Proxy proxy : state.proxies()) {
            if (proxy.isChecked(state.settings()) && proxy.names().anyMatch(name -> sources.containsKey(name.host()))) {
                added.addAll(next.observed().targets(proxy).toList());
                state.observed().targets(proxy).forEach(added::remove);
            }
        }
        State marked = withUnchecked(next.withConfiguredTargetsOnly(), added);
        Map<ProxyTarget, Long> slowStarts = new HashMap<>(marked.conditions().backSince());
        added.stream()
                .filter(target -> marked.checks().hasStatus(target, Status.UNKNOWN))
                .forEach(target -> slowStarts.put(target, now));
        return marked.with(marked.conditions().withBackSince(slowStarts));
    }

    private static State update(State state, CheckResults results, Set<ProxyTarget> changed, long now) {
        Map<ProxyTarget, HealthStatus> health = new HashMap<>(state.conditions().health());
        Map<ProxyTarget, Long> slowStarts = new HashMap<>(state.conditions().backSince());
        for (ProxyTarget target : changed) {
            HealthStatus before = health.remove(target);
            HealthStatus after = results.health(target, now);
            if (after != null) {
                long since = before != null && before.status() == after.status() ? before.since() : now;
                health.put(target, new HealthStatus(after.status(), after.error(), since, after.seenBy()));
            }
            if (isDown(after, results.origin(target))) {
                slowStarts.remove(target);
            } else if (after != null && isDown(before, state.checks().origin(target))) {
                slowStarts.put(target, now);
            } else if (state.checks().hasStatus(target, Status.UNKNOWN)) {
                slowStarts.replace(target, now); // slow start begins at the first check result
            }
        }
        return state.with(results).with(state.conditions().withHealth(health).withBackSince(slowStarts));
    }

    /** Whether the target is confirmed unhealthy. A peer's unverified report does not count. */
    private static boolean isDown(@Nullable HealthStatus health, UnhealthyOrigin origin) {
        // If a peer's false alarm counted as an outage, the target would go through slow start afterwards.
        return origin == UnhealthyOrigin.NONE && health != null && health.status() == Status.UNHEALTHY;
    }
}
