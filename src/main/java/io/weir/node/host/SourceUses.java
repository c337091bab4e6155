// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.dataplane.host.RoutesToTargets;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Proxy;
import io.weir.model.Rules;
import io.weir.model.Settings;
import io.weir.model.SourceUse;
import io.weir.model.SourceUse.Origin;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Determines which source addresses a proxy's targets see. This mirrors the data path's choice for each flow in {@code
 * bpf/mode/full_nat.h}.
 */
public record SourceUses(
        Proxy proxy,
        Settings settings,
        HostAddresses host,
        Function<Endpoint, Optional<RoutesToTargets.Route>> routes) {

    public static List<SourceUse> of(Snapshot snapshot) {
        List<ProxyStatus> translating = snapshot.proxies().stream()
                .filter(status -> status.proxy().translatesSource())
                .toList();
        if (translating.isEmpty()) {
            return List.of();
        }
        HostAddresses host = HostAddresses.read();
        Settings settings = snapshot.settings().orElseThrow();
        List<SourceUse> uses = new ArrayList<>();
        try (RoutesToTargets routes = new RoutesToTargets()) {
            for (ProxyStatus status : translating) {
                SourceUses sources = new SourceUses(status.proxy(), settings, host, routes::toLocalOrRemote);
                uses.addAll(sources.forTargets(status.endpoints().toList()));
            }
        }
        return List.copyOf(uses);
    }

    /** Returns the VIPs and configured addresses that this host can currently use for source NAT to the target. */
    public static List<IpAddress> heldAddresses(Proxy proxy, Settings settings, Endpoint target) {
        HostAddresses host = HostAddresses.read();
        try (RoutesToTargets routes = new RoutesToTargets()) {
            SourceUses sources = new SourceUses(proxy, settings, host, routes::toLocalOrRemote);
            return sources.forTargets(List.of(target)).stream()
                    .filter(use -> use.origin() != Origin.HOST)
                    .flatMap(use -> use.address().stream())
                    .filter(host.ethernet()::containsKey)
                    .toList();
        }
    }

    /**
     * Returns the NAT source addresses used for these targets. A target on this host needs one only if the proxy
     * translates between IPv4 and IPv6.
     */
    List<SourceUse> forTargets(Collection<Endpoint> targets) {
        Map<SourceUse, Integer> counts = new LinkedHashMap<>();
        Set<Family> crossed = crossedFamilies(proxy, targets);
        for (Endpoint target : targets) {
            boolean isCrossFamily = crossed.contains(target.address().family());
            boolean hasSameFamilyNat = proxy.translatesSource() && !host.has(target.address());
            if (hasSameFamilyNat || isCrossFamily) {
                forTarget(target, hasSameFamilyNat, isCrossFamily).forEach(use -> counts.merge(use, 1, Integer::sum));
            }
        }
        List<SourceUse> uses = new ArrayList<>();
        counts.forEach((use, count) -> uses.add(new SourceUse(proxy.name(), use.address(), use.origin(), count)));
        return uses;
    }

    /** Returns the address families that the proxy translates to. For IPv6 clients with IPv4 targets, that is IPv4. */
    static Set<Family> crossedFamilies(Proxy proxy, Collection<Endpoint> targets) {
        List<IpAddress> vips = proxy.listen().addresses();
        return Stream.of(Family.values())
                .filter(_ -> proxy.crossesFamilies())
                .filter(family -> vips.isEmpty() || vips.stream().anyMatch(vip -> vip.family() == family))
                .filter(family -> proxy.groups().anyMatch(group -> !Rules.mayServe(group, family))
                        || targets.stream().noneMatch(target -> target.address().family() == family))
                .map(family -> family == Family.V4 ? Family.V6 : Family.V4)
                .collect(Collectors.toSet());
    }

    /**
     * @param hasSameFamilyNat whether source NAT applies to clients that have the same address family as the target
     * @param isCrossFamily whether the target also serves clients of the other address family (IPv4 or IPv6)
     */
    private Stream<SourceUse> forTarget(Endpoint target, boolean hasSameFamilyNat, boolean isCrossFamily) {
        Optional<RoutesToTargets.Route> route = routes.apply(target);
        if (route.isEmpty()) {
            return Stream.of(new SourceUse(proxy.name(), Optional.empty(), Origin.NO_ROUTE, 1));
        }
        List<IpAddress> listed = proxy.sourceAddresses(settings).stream()
                .filter(source -> source.family() == target.address().family())
                .toList();
        if (!listed.isEmpty()) {
            return listed.stream().map(source -> new SourceUse(proxy.name(), Optional.of(source), Origin.LISTED, 1));
        }
        List<IpAddress> vips = proxy.listen().addresses();
        Optional<IpAddress> vip = vips.stream().filter(route.get()::isInNetwork).findFirst();
        SourceUse asVip = new SourceUse(proxy.name(), vip, Origin.VIP, 1);
        SourceUse asHost = new SourceUse(proxy.name(), Optional.of(route.get().source()), Origin.HOST, 1);
        // The NAT source address is the VIP if the target is in the VIP's subnet. Otherwise it is this host's address.
        // A wildcard listener has no fixed VIP, so it may use either.
        Stream<SourceUse> sameFamily = vips.isEmpty() && route.get().network().isPresent()
                ? Stream.of(asVip, asHost)
                : Stream.of(vip.isPresent() ? asVip : asHost);
        // IPv4/IPv6 translation uses the first VIP of the target's address family as its source, if that VIP is in the
        // target's subnet. Otherwise it uses this host's address.
        boolean isFirstVip = vips.stream()
                .filter(address -> address.family() == target.address().family())
                .limit(1)
                .anyMatch(route.get()::isInNetwork);
        Stream<SourceUse> crossFamily = Stream.of(isFirstVip ? asVip : asHost).filter(_ -> isCrossFamily);
        return Stream.concat(sameFamily.filter(_ -> hasSameFamilyNat), crossFamily)
                .distinct();
    }
}
