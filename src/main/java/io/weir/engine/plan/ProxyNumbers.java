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
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Assigns an id to each proxy. The BPF maps store a proxy's routes and flows under this id, so a proxy normally keeps it.
 * If a change replaces all listeners, and also edits the routes or replaces all targets, the proxy gets a new id. The old
 * listeners then never use the new routes.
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
            // After a rename or a restart, only the listener identifies a proxy. Otherwise a proxy takes only its
            // predecessor's id, because :on-unhealthy :reset would reset the connections that come with another id.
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

    /** Finds each proxy in the previous plan by its name. Omits a proxy that has only reused the name. */
    private static Map<Proxy, ProxyPart> predecessors(List<Proxy> proxies, ImagePlan previous) {
        Map<String, Proxy> byName = new HashMap<>();
        proxies.forEach(proxy -> byName.put(proxy.name(), proxy));
        Map<Proxy, ProxyPart> predecessors = new IdentityHashMap<>();
        for (ProxyPart part : previous.parts()) {
            if (byName.get(part.proxy().name()) instanceof Proxy proxy
                    && (proxy.listen().equals(part.proxy().listen()) || isMove(part.proxy(), proxy, proxies))) {
                predecessors.put(proxy, part);
            }
        }
        return predecessors;
    }

    /** Whether a proxy has moved to another listener. It may instead have been renamed, and its old name reused. */
    private static boolean isMove(Proxy before, Proxy after, List<Proxy> proxies) {
        Set<Destination> oldTargets = destinations(before);
        Set<Destination> newTargets = destinations(after);
        Predicate<Proxy> isRenamed = other ->
                other.listen().equals(before.listen()) && destinations(other).containsAll(oldTargets);
        return newTargets.equals(oldTargets)
                || !Collections.disjoint(oldTargets, newTargets)
                        && proxies.stream().noneMatch(isRenamed);
    }

    private static Set<Destination> destinations(Proxy proxy) {
        return proxy.targets().map(Target::destination).collect(Collectors.toSet());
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
