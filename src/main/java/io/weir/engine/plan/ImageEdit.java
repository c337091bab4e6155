package io.weir.engine.plan;

import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.GroupKey;
import io.weir.engine.image.Image.Match;
import io.weir.engine.image.Image.Route;
import io.weir.engine.image.Image.Service;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.engine.image.Image.Slice;
import io.weir.engine.image.Image.Slots;
import io.weir.engine.image.MapLimits;
import io.weir.engine.image.ServiceOptions;
import io.weir.engine.image.SharedMap;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.engine.plan.ProxyPart.GroupPart;
import io.weir.engine.plan.ProxyPart.RoutePart;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Builds the next {@link Image} (the desired contents of the BPF maps) by editing the previous one, {@code base}.
 *
 * @param groups the target groups, which must already have their ids
 */
record ImageEdit(Image base, Ids ids, GroupNumbers groups, ProxyParts parts) {

    /**
     * The limit on configured source NAT addresses: half of their BPF map. The other half holds automatically chosen
     * addresses, peers' addresses, and removed addresses that flows still use.
     */
    private static final int MAX_SOURCE_ADDRESSES = MapLimits.WEIR_SOURCES / 2;

    Map<Integer, Endpoint> endpoints(State state, Set<Integer> changed) {
        var edit = SharedMap.copyOf(base.targets()).edit();
        for (int index : changed) {
            Endpoint endpoint = ids.targets().endpoints().get(index);
            edit.put(index, endpoint != null && GroupPlan.isReachable(endpoint, state) ? endpoint : null);
        }
        return edit.build();
    }

    Map<Slice, Slots> slots(Set<Slice> touched) {
        var edit = SharedMap.copyOf(base.slots()).edit();
        for (Slice slice : touched) {
            Ids.TableUse use = ids.tables().uses().get(slice);
            edit.put(slice, use == null ? null : use.slots());
        }
        return edit.build();
    }

    Map<GroupKey, Slice> slices(Set<GroupKey> freedKeys) {
        var edit = SharedMap.copyOf(base.groups()).edit();
        freedKeys.forEach(edit::remove);
        Set<GroupKind> kinds = new LinkedHashSet<>();
        parts.added.forEachGroupUse(kinds::add);
        groups.slices(kinds).forEach(edit::put);
        return edit.build();
    }

    Map<ServiceKey, Service> services(Settings settings) {
        var edit = SharedMap.copyOf(base.services()).edit();
        // Remove only the listeners that are not added back, because each change to this copy-on-write map is costly.
        Set<ServiceKey> removed = new HashSet<>();
        parts.removed.proxies().forEach(part -> removed.addAll(part.listeners()));
        for (ProxyPart part : parts.added.proxies()) {
            int group = groups.of(part.kind());
            Map<Protocol, Service> byProtocol = new EnumMap<>(Protocol.class);
            Function<Protocol, Service> service =
                    protocol -> new Service(part.number(), group, ServiceOptions.of(part.proxy(), protocol, settings));
            for (ServiceKey key : part.listeners()) {
                removed.remove(key);
                edit.put(key, byProtocol.computeIfAbsent(key.protocol(), service));
            }
        }
        removed.forEach(edit::remove);

        Map<ServiceKey, Service> all = edit.build();
        checkLimit(all.size(), Listen.MAX_LISTENERS, "listeners");
        if (parts.added.proxies().stream()
                .anyMatch(part -> !part.proxy().sourceAddresses(settings).isEmpty())) {
            Stream<IpAddress> sources = all.values().stream().flatMap(service -> service.options().sources().stream());
            checkLimit((int) sources.distinct().count(), MAX_SOURCE_ADDRESSES, "source addresses");
        }
        return all;
    }

    Map<Match, Route> routes(List<ProxyPart> proxies) {
        var edit = SharedMap.copyOf(base.routes()).edit();
        parts.removed.routes().forEach(part -> part.keys().forEach(edit::remove));
        for (RoutePart<?> part : parts.added.routes()) {
            GroupPart group = part.group();
            part.keys().forEach(key -> edit.put(key, new Route(groups.of(group.kind()), group.persistent())));
        }
        Map<Match, Route> all = edit.build();
        int configured = 0;
        int served = 0;
        for (ProxyPart proxy : proxies) {
            configured += proxy.sniRoutes().size();
            served += proxy.listeners().isEmpty() ? 0 : proxy.sniRoutes().size();
        }
        checkLimit(configured, SniRoute.MAX_ROUTES, "SNI routes");
        checkLimit(all.size() - served, MapLimits.WEIR_SOURCE_ROUTES, "source routes");
        return all;
    }

    private static void checkLimit(int entries, int capacity, String label) {
        if (entries > capacity) {
            throw new RefusedException(
                    Reason.NO_ROOM, entries + " " + label + " are too many: the data path holds " + capacity);
        }
    }

    Map<Integer, Integer> ports(BitSet changed) {
        var edit = SharedMap.copyOf(base.ports()).edit();
        List<PortRange> ranges = changed.isEmpty()
                ? List.of()
                : ids.listenerPorts().keySet().stream()
                        .filter(range -> !range.isOnePort())
                        .toList();
        for (int port = changed.nextSetBit(0); port >= 0; port = changed.nextSetBit(port + 1)) {
            Ids.PortUse use = ids.targets().ports().get(port);
            int bits = (use == null ? 0 : use.bits()) | (port == 0 ? 0 : listenerBits(PortRange.of(port)));
            for (PortRange range : ranges) {
                bits |= range.contains(port) ? listenerBits(range) : 0;
            }
            edit.put(port, bits == 0 ? null : bits);
        }
        return edit.build();
    }

    private int listenerBits(PortRange ports) {
        Ids.ListenerPort listener = ids.listenerPorts().get(ports);
        return listener == null ? 0 : listener.bits();
    }
}
