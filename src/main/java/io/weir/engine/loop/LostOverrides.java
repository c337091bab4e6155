// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import io.weir.engine.Conditions;
import io.weir.engine.facts.State;
import io.weir.engine.facts.StateMaps;
import io.weir.model.Endpoint;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Finds the drains and overrides that are lost when a proxy is renamed. They are not moved to the new name, because a node
 * that applies the rename late could restore a drain that its peers have already cancelled.
 */
final class LostOverrides {

    private static final String WARNING =
            "target %s had a drain, a forced health state or a forced circuit in proxy '%s', which no longer exists."
                    + " If you renamed that proxy to '%s', repeat the command for the new name";

    private LostOverrides() {}

    /** Returns a warning for each target of a new proxy that had a drain or an override in a removed proxy. */
    static List<String> warnings(State before, State after) {
        if (before.proxies() == after.proxies()) {
            return List.of();
        }
        Set<ProxyTarget> remaining = overridden(after.conditions());
        Set<ProxyTarget> lost = overridden(before.conditions());
        lost.removeAll(remaining);
        if (lost.isEmpty()) {
            return List.of();
        }
        Set<String> oldNames = proxyNames(before);
        Set<String> newNames = proxyNames(after);
        Map<Endpoint, String> removedProxies = lost.stream()
                .filter(target -> !newNames.contains(target.proxy()))
                .sorted()
                .collect(Collectors.toMap(ProxyTarget::endpoint, ProxyTarget::proxy, (first, _) -> first));
        return after.proxies().stream()
                .filter(proxy -> !oldNames.contains(proxy.name()))
                .flatMap(proxy ->
                        after.observed().endpoints(proxy).map(endpoint -> new ProxyTarget(proxy.name(), endpoint)))
                .filter(target -> removedProxies.containsKey(target.endpoint()) && !remaining.contains(target))
                .map(target ->
                        WARNING.formatted(target.endpoint(), removedProxies.get(target.endpoint()), target.proxy()))
                .toList();
    }

    private static Set<ProxyTarget> overridden(Conditions conditions) {
        Set<ProxyTarget> targets = StateMaps.keys(conditions.drains(), Drain::withholdsWeight);
        targets.addAll(conditions.forced().keySet());
        targets.addAll(StateMaps.keys(
                conditions.circuits(), circuit -> circuit instanceof Circuit.Open open && open.held()));
        return targets;
    }

    private static Set<String> proxyNames(State state) {
        return state.proxies().stream().map(Proxy::name).collect(Collectors.toSet());
    }
}
