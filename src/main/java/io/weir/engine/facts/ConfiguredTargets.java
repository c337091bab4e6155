package io.weir.engine.facts;

import io.weir.model.Alignment;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Target;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Lists the targets of a configuration, and the targets that a configuration change removes. */
final class ConfiguredTargets {

    private ConfiguredTargets() {}

    /** Returns all targets. An address that dropped out of DNS still counts, as it may return. */
    static Set<ProxyTarget> of(Desired desired, Observed observed) {
        return desired.proxies().stream()
                .flatMap(proxy -> Stream.concat(observed.endpoints(proxy), observed.formerEndpoints(proxy))
                        .map(endpoint -> new ProxyTarget(proxy.name(), endpoint)))
                .collect(Collectors.toSet());
    }

    /** Returns the targets that a configuration change removes. For speed, skips unchanged proxies and routes. */
    static Set<ProxyTarget> removed(Desired before, Desired after, Observed observed) {
        int[] positions = Alignment.of(before.proxies(), after.proxies());
        Map<String, Proxy> changed = new HashMap<>();
        for (int i = 0; i < positions.length; i++) {
            if (positions[i] < 0) {
                changed.put(after.proxies().get(i).name(), after.proxies().get(i));
            }
        }
        Set<ProxyTarget> removed = new HashSet<>();
        for (Proxy proxy : Alignment.missing(before.proxies(), positions)) {
            Proxy updated = changed.get(proxy.name());
            Set<Endpoint> unused =
                    updated == null ? candidates(groups(proxy), List.of(), observed) : unused(proxy, updated, observed);
            unused.forEach(endpoint -> removed.add(new ProxyTarget(proxy.name(), endpoint)));
        }
        return removed;
    }

    static Set<ProxyTarget> missing(Set<ProxyTarget> targets, Desired desired, Observed observed) {
        Map<String, Set<Endpoint>> byProxy = new HashMap<>();
        targets.forEach(target ->
                byProxy.computeIfAbsent(target.proxy(), _ -> new HashSet<>()).add(target.endpoint()));
        for (Proxy proxy : desired.proxies()) {
            Set<Endpoint> endpoints = byProxy.get(proxy.name());
            if (endpoints != null) {
                removeTargets(proxy, endpoints, observed);
                observed.formerEndpoints(proxy).forEach(endpoints::remove);
            }
        }
        Set<ProxyTarget> missing = new HashSet<>();
        byProxy.forEach(
                (proxy, endpoints) -> endpoints.forEach(endpoint -> missing.add(new ProxyTarget(proxy, endpoint))));
        return missing;
    }

    private static Set<Endpoint> unused(Proxy before, Proxy updated, Observed observed) {
        boolean hasSameRoutes =
                before.sourceRoutes() == updated.sourceRoutes() && before.sniRoutes() == updated.sniRoutes();
        Set<Endpoint> unused = hasSameRoutes
                ? candidates(List.of(before.defaultGroup()), List.of(updated.defaultGroup()), observed)
                : candidates(groups(before), groups(updated), observed);
        if (!unused.isEmpty()) {
            removeTargets(updated, unused, observed);
        }
        return unused;
    }

    /** Returns the endpoints that may have become unused, because their group was removed or changed. */
    private static Set<Endpoint> candidates(List<Group> before, List<Group> after, Observed observed) {
        int[] positions = Alignment.of(after, before);
        Set<Endpoint> candidates = new HashSet<>();
        for (int i = 0; i < positions.length; i++) {
            boolean isKept = positions[i] >= 0 || i < after.size() && hasSameDestinations(before.get(i), after.get(i));
            if (!isKept) {
                before.get(i).targets().forEach(target -> candidates.addAll(observed.endpoints(target)));
            }
        }
        return candidates;
    }

    private static boolean hasSameDestinations(Group first, Group second) {
        List<Target> targets = first.targets();
        boolean isSame = targets.size() == second.targets().size();
        for (int i = 0; isSame && i < targets.size(); i++) {
            isSame = targets.get(i).destination().equals(second.targets().get(i).destination());
        }
        return isSame;
    }

    /** Like {@link Proxy#groups}, but much faster than collecting that stream. */
    private static List<Group> groups(Proxy proxy) {
        List<Group> groups = new ArrayList<>(1 + proxy.sourceRoutes().size());
        groups.add(proxy.defaultGroup());
        proxy.sourceRoutes().forEach(route -> groups.add(route.group()));
        proxy.sniRoutes().forEach(route -> groups.add(route.group()));
        return groups;
    }

    private static void removeTargets(Proxy proxy, Set<Endpoint> endpoints, Observed observed) {
        removeTargets(proxy.defaultGroup(), endpoints, observed);
        for (int i = 0; i < proxy.sourceRoutes().size() && !endpoints.isEmpty(); i++) {
            removeTargets(proxy.sourceRoutes().get(i).group(), endpoints, observed);
        }
        proxy.sniRoutes().forEach(route -> removeTargets(route.group(), endpoints, observed));
    }

    private static void removeTargets(Group group, Set<Endpoint> endpoints, Observed observed) {
        for (Target target : group.targets()) {
            for (Endpoint endpoint : observed.endpoints(target)) {
                endpoints.remove(endpoint);
            }
        }
    }
}
