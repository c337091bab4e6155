package io.weir.engine.plan;

import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.model.Destination;
import io.weir.model.Listen;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.Target;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;

/**
 * Assigns an id to each proxy. The BPF maps store a proxy's routes under this id. Flows carry the id too, so a proxy
 * normally keeps it. But if a change replaces all listeners and also edits the routes, the proxy gets a new id, so that the
 * old listeners never use the new routes.
 */
final class ProxyNumbers {

    private ProxyNumbers() {}

    static Map<String, Integer> assign(
            State state, Map<Proxy, ProxyPart> unaffected, ImagePlan previous, Installed installed) {
        Map<String, Integer> numbers = new HashMap<>();
        Set<Integer> claimed = new HashSet<>();
        List<Proxy> unassigned = new ArrayList<>();
        for (Proxy proxy : state.proxies()) {
            ProxyPart part = unaffected.get(proxy);
            if (part == null) {
                unassigned.add(proxy);
            } else {
                numbers.put(proxy.name(), part.number());
                claimed.add(part.number());
            }
        }
        Map<String, Integer> oldIds = previous.ids().proxies();
        Map<Proxy, ProxyPart> predecessors = predecessors(unassigned, previous);
        Set<Integer> reserved = new HashSet<>();
        predecessors.values().forEach(part -> reserved.add(part.number()));
        for (Proxy proxy : unassigned) {
            // After a rename or a restart, only the listener identifies a proxy. A known proxy never takes another
            // proxy's id, because :on-unhealthy :reset would reset the connections that come with that id.
            IntPredicate mayTake = id ->
                    predecessors.get(proxy) instanceof ProxyPart own ? own.number() == id : !reserved.contains(id);
            for (ServiceKey key : serviceKeys(proxy, state)) {
                Image.Service service = previous.image().services().get(key);
                if (service != null
                        && !numbers.containsKey(proxy.name())
                        && mayTake.test(service.proxy())
                        && claimed.add(service.proxy())) {
                    numbers.put(proxy.name(), service.proxy());
                }
            }
        }
        unassigned.removeIf(proxy -> numbers.containsKey(proxy.name()));
        Set<Integer> inUse = new HashSet<>();
        if (unassigned.stream().map(Proxy::name).anyMatch(oldIds::containsKey)) {
            inUse.addAll(previous.image().proxyIds());
            inUse.addAll(installed.image().proxyIds());
        }
        int next = previous.ids().nextProxy();
        for (Proxy proxy : unassigned) {
            Integer before = oldIds.get(proxy.name());
            boolean hasMoved = previous.isInstalled(installed.image())
                    && predecessors.get(proxy) instanceof ProxyPart part
                    && hasSameRoutes(proxy, part.proxy());
            boolean mayKeep = hasMoved
                    || !inUse.contains(before)
                    || serviceKeys(proxy, state).isEmpty();
            numbers.put(proxy.name(), before != null && mayKeep && claimed.add(before) ? before : next++);
        }
        return numbers;
    }

    /**
     * Finds each proxy in the previous plan. The name alone is not enough, because one change can rename a proxy and give
     * the old name to an unrelated proxy. So the listener or at least one target must match too.
     */
    private static Map<Proxy, ProxyPart> predecessors(List<Proxy> proxies, ImagePlan previous) {
        Map<String, Proxy> byName = new HashMap<>();
        proxies.forEach(proxy -> byName.put(proxy.name(), proxy));
        Map<Proxy, ProxyPart> predecessors = new IdentityHashMap<>();
        for (ProxyPart part : previous.parts()) {
            if (byName.get(part.proxy().name()) instanceof Proxy proxy
                    && (proxy.listen().equals(part.proxy().listen()) || sharesTarget(proxy, part.proxy()))) {
                predecessors.put(proxy, part);
            }
        }
        return predecessors;
    }

    private static boolean sharesTarget(Proxy first, Proxy second) {
        Set<Destination> destinations = first.targets().map(Target::destination).collect(Collectors.toSet());
        return second.targets().map(Target::destination).anyMatch(destinations::contains);
    }

    private static boolean hasSameRoutes(Proxy first, Proxy second) {
        return first.sourceRoutes().equals(second.sourceRoutes())
                && first.sniRoutes().equals(second.sniRoutes());
    }

    static List<ServiceKey> serviceKeys(Proxy proxy, State state) {
        List<ServiceKey> keys = new ArrayList<>();
        Listen listen = proxy.listen();
        for (Protocol protocol : new TreeSet<>(listen.protocols())) {
            for (PortRange ports : listen.ports()) {
                if (listen.address().isPresent()) {
                    listen.addresses().forEach(vip -> keys.addAll(ServiceKey.of(Optional.of(vip), 0, ports, protocol)));
                    continue;
                }
                for (String name : state.observed().interfaces(proxy)) {
                    if (state.hasLink(name)) {
                        keys.addAll(ServiceKey.of(Optional.empty(), state.linkIndex(name), ports, protocol));
                    }
                }
            }
        }
        return keys;
    }
}
