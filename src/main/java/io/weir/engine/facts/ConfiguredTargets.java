package io.weir.engine.facts;

import io.weir.model.Alignment;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.Target;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Lists the targets of a configuration, and the targets that a configuration change removes. */
final class ConfiguredTargets {

    private ConfiguredTargets() {}

    /** Returns all targets, including addresses that a host name had earlier, because DNS may return them again. */
    static Set<ProxyTarget> of(Desired desired, Observed observed) {
        return desired.proxies().stream()
                .flatMap(proxy -> Stream.concat(
                                TargetEndpoints.endpoints(proxy, observed), TargetEndpoints.former(proxy, observed))
                        .map(endpoint -> new ProxyTarget(proxy.name(), endpoint)))
                .collect(Collectors.toSet());
    }

    /**
     * Returns the targets that a configuration change removes. Only changed proxies and routes are compared, because
     * there may be very many targets.
     */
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
            Optional<Proxy> now = Optional.ofNullable(changed.get(proxy.name()));
            for (Endpoint endpoint : gone(proxy, now, observed)) {
                removed.add(new ProxyTarget(proxy.name(), endpoint));
            }
        }
        return removed;
    }

    private static Set<Endpoint> gone(Proxy before, Optional<Proxy> after, Observed observed) {
        List<SourceRoute> routes = after.map(Proxy::sourceRoutes).orElse(List.of());
        List<SniRoute> sniRoutes = after.map(Proxy::sniRoutes).orElse(List.of());
        Set<Endpoint> gone = new HashSet<>();
        if (after.isEmpty() || after.get().defaultGroup() != before.defaultGroup()) {
            addAll(gone, before.defaultGroup(), observed);
        }
        missing(before.sourceRoutes(), routes).forEach(route -> addAll(gone, route.group(), observed));
        missing(before.sniRoutes(), sniRoutes).forEach(route -> addAll(gone, route.group(), observed));
        after.ifPresent(proxy -> removeAll(gone, proxy.defaultGroup(), observed));
        for (int i = 0; i < routes.size() && !gone.isEmpty(); i++) {
            removeAll(gone, routes.get(i).group(), observed);
        }
        for (int i = 0; i < sniRoutes.size() && !gone.isEmpty(); i++) {
            removeAll(gone, sniRoutes.get(i).group(), observed);
        }
        return gone;
    }

    private static <R> List<R> missing(List<R> before, List<R> after) {
        return Alignment.missing(before, Alignment.of(before, after));
    }

    private static void addAll(Set<Endpoint> endpoints, Group group, Observed observed) {
        for (Target target : group.targets()) {
            endpoints.addAll(TargetEndpoints.endpoints(target, observed));
        }
    }

    private static void removeAll(Set<Endpoint> endpoints, Group group, Observed observed) {
        for (Target target : group.targets()) {
            TargetEndpoints.endpoints(target, observed).forEach(endpoints::remove);
        }
    }
}
