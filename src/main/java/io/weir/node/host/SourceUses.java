// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.dataplane.host.RoutesToTargets;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.SourceUse;
import io.weir.model.SourceUse.Origin;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Determines which source addresses a proxy's targets see. This mirrors the data path's choice for each flow in {@code
 * bpf/mode/full_nat.h}.
 */
public final class SourceUses {

    private SourceUses() {}

    /** Returns the source addresses of all proxies of a running node. */
    public static List<SourceUse> of(Snapshot snapshot) {
        List<ProxyStatus> translating = snapshot.proxies().stream()
                .filter(status -> status.proxy().translatesSource())
                .toList();
        if (translating.isEmpty()) {
            return List.of();
        }
        HostAddresses host = HostAddresses.read();
        try (RoutesToTargets routes = new RoutesToTargets()) {
            return translating.stream()
                    .flatMap(status -> of(
                            status.proxy(),
                            snapshot.settings().orElseThrow(),
                            status.endpoints().distinct().toList(),
                            host,
                            routes::to)
                            .stream())
                    .toList();
        }
    }

    /** Returns the source addresses of one proxy. Omits targets on this host, which see the clients' addresses. */
    static List<SourceUse> of(
            Proxy proxy,
            Settings settings,
            Collection<Endpoint> targets,
            HostAddresses host,
            Function<Endpoint, Optional<RoutesToTargets.Route>> routes) {
        Map<SourceUse, Integer> counts = new LinkedHashMap<>();
        for (Endpoint target : targets) {
            if (proxy.translatesSource() && !host.has(target.address())) {
                seenBy(target, proxy, settings, routes.apply(target))
                        .forEach(use -> counts.merge(use, 1, Integer::sum));
            }
        }
        return counts.entrySet().stream()
                .map(count -> new SourceUse(
                        proxy.name(), count.getKey().address(), count.getKey().origin(), count.getValue()))
                .toList();
    }

    private static Stream<SourceUse> seenBy(
            Endpoint target, Proxy proxy, Settings settings, Optional<RoutesToTargets.Route> route) {
        if (route.isEmpty()) {
            return Stream.of(new SourceUse(proxy.name(), Optional.empty(), Origin.NO_ROUTE, 1));
        }
        List<IpAddress> listed = proxy.sourceAddresses(settings).stream()
                .filter(source -> source.family() == target.address().family())
                .toList();
        if (!listed.isEmpty()) {
            return listed.stream().map(source -> new SourceUse(proxy.name(), Optional.of(source), Origin.LISTED, 1));
        }
        Optional<IpAddress> vip = proxy.listen().addresses().stream()
                .filter(route.get()::isInNetwork)
                .findFirst();
        SourceUse asVip = new SourceUse(proxy.name(), vip, Origin.VIP, 1);
        SourceUse asHost = new SourceUse(proxy.name(), Optional.of(route.get().source()), Origin.HOST, 1);
        // Without a configured VIP, any local address acts as one. So the source may be a VIP or the host's address.
        return proxy.listen().address().isEmpty() && route.get().network().isPresent()
                ? Stream.of(asVip, asHost)
                : Stream.of(vip.isPresent() ? asVip : asHost);
    }
}
