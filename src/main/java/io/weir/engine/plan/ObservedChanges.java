package io.weir.engine.plan;

import io.weir.engine.facts.Observed;
import io.weir.engine.facts.State;
import io.weir.engine.facts.Steering;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Listen;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import io.weir.model.Target;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * External changes since the BPF maps were last updated. Only the proxies that they affect are recomputed.
 *
 * @param links the added, removed and changed interfaces
 * @param hosts the host names and service discovery sources whose addresses have changed
 * @param targets the targets whose weights have changed
 * @param balancing whether the global algorithm has changed
 * @param sources whether the global source NAT addresses have changed
 */
public record ObservedChanges(
        Set<String> links, Set<String> hosts, Set<ProxyTarget> targets, boolean balancing, boolean sources) {

    public static ObservedChanges between(State before, State after) {
        Settings oldSettings = before.desired().map(Desired::settings).orElse(Settings.DEFAULT);
        Settings newSettings = after.desired().map(Desired::settings).orElse(Settings.DEFAULT);
        return new ObservedChanges(
                changed(before.links().orElse(Map.of()), after.links().orElse(Map.of())),
                hosts(before.observed(), after.observed()),
                reweighted(before, after),
                !oldSettings
                        .control()
                        .loadBalancing()
                        .equals(newSettings.control().loadBalancing()),
                !oldSettings.sourceAddresses().equals(newSettings.sourceAddresses()));
    }

    ObservedChanges withTargets(Set<ProxyTarget> more) {
        Set<ProxyTarget> all = new HashSet<>(targets);
        all.addAll(more);
        return new ObservedChanges(links, hosts, all, balancing, sources);
    }

    private static Set<ProxyTarget> reweighted(State before, State after) {
        Set<ProxyTarget> targets = new HashSet<>(changed(before.adjustments(), after.adjustments()));
        for (String proxy : changed(before.steering(), after.steering())) {
            Stream.of(before, after)
                    .flatMap(state -> state.steering().getOrDefault(proxy, Steering.NONE).byWeights().keySet().stream())
                    .flatMap(weights -> weights.keySet().stream())
                    .forEach(endpoint -> targets.add(new ProxyTarget(proxy, endpoint)));
        }
        return targets;
    }

    private static <K, V> Set<K> changed(Map<K, V> before, Map<K, V> after) {
        if (before == after) {
            return Set.of();
        }
        Set<K> keys = new HashSet<>(before.keySet());
        keys.addAll(after.keySet());
        keys.removeIf(key -> Objects.equals(before.get(key), after.get(key)));
        return keys;
    }

    private static Set<String> hosts(Observed before, Observed after) {
        Set<String> hosts = new HashSet<>(changed(before.names(), after.names()));
        hosts.removeIf(host -> before.names()
                .getOrDefault(host, List.of())
                .equals(after.names().getOrDefault(host, List.of())));
        hosts.addAll(changed(before.sources(), after.sources()));
        return hosts;
    }

    boolean isEmpty() {
        return links.isEmpty() && hosts.isEmpty() && targets.isEmpty() && !balancing && !sources;
    }

    public Predicate<Proxy> affectedProxies() {
        if (isEmpty()) {
            return proxy -> false;
        }
        Set<String> proxies = new HashSet<>();
        targets.forEach(target -> proxies.add(target.proxy()));

        return proxy -> balancing
                || proxies.contains(proxy.name())
                || sources && proxy.translatesSource()
                || affectsListener(proxy)
                || usesChanged(proxy.defaultGroup())
                || affectsRoutes(proxy);
    }

    private boolean hasLinksOrHosts() {
        return !links.isEmpty() || !hosts.isEmpty();
    }

    private boolean affectsRoutes(Proxy proxy) {
        return hasLinksOrHosts()
                && (proxy.sourceRoutes().stream().anyMatch(this::usesChanged)
                        || proxy.sniRoutes().stream().anyMatch(route -> usesChanged(route.group())));
    }

    /**
     * Whether an interface change affects the proxy's listener. Only listeners without a VIP are affected, because they
     * match packets by interface.
     */
    private boolean affectsListener(Proxy proxy) {
        Listen listen = proxy.listen();
        return listen.address().isEmpty()
                && (listen.interfaces().isEmpty()
                        ? !links.isEmpty()
                        : proxy.withLoopback(listen.interfaces()).stream().anyMatch(links::contains));
    }

    private boolean usesChanged(SourceRoute route) {
        return route.source() instanceof Source.Host host && hosts.contains(host.name()) || usesChanged(route.group());
    }

    boolean affects(String proxy, Group group) {
        return balancing || usesChanged(group) || !targets.isEmpty() && mayHaveChanged(proxy, group);
    }

    boolean affectsSourceRoutes(Proxy proxy) {
        if (isEmpty()) {
            return false;
        }
        for (SourceRoute route : proxy.sourceRoutes()) {
            if (affects(proxy.name(), route.group())) {
                return true;
            }
        }
        return false;
    }

    private boolean mayHaveChanged(String proxy, Group group) {
        for (Target target : group.targets()) {
            if (!(target.destination() instanceof Destination.Fixed fixed)
                    || targets.contains(new ProxyTarget(proxy, fixed.endpoint()))) {
                return true;
            }
        }
        return false;
    }

    private boolean usesChanged(Group group) {
        return hasLinksOrHosts()
                && group.targets().stream().anyMatch(target -> switch (target.destination()) {
                    case Destination.Fixed fixed -> isOnChangedLink(fixed.endpoint());
                    case Destination.Named named -> hosts.contains(named.host());
                });
    }

    boolean isOnChangedLink(Endpoint endpoint) {
        return endpoint.zone().filter(links::contains).isPresent();
    }
}
