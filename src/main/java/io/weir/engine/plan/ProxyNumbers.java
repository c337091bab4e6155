package io.weir.engine.plan;

import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.model.Listen;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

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
        for (Proxy proxy : unassigned) {
            for (ServiceKey key : serviceKeys(proxy, state)) {
                Image.Service service = previous.image().services().get(key);
                if (service != null && !numbers.containsKey(proxy.name()) && claimed.add(service.proxy())) {
                    numbers.put(proxy.name(), service.proxy());
                }
            }
        }
        int next = previous.ids().nextProxy();
        unassigned.removeIf(proxy -> numbers.containsKey(proxy.name()));
        Set<Integer> inUse = new HashSet<>();
        if (unassigned.stream().map(Proxy::name).anyMatch(previous.ids().proxies()::containsKey)) {
            inUse.addAll(previous.image().proxyIds());
            inUse.addAll(installed.image().proxyIds());
            if (previous.isInstalled(installed.image())) {
                inUse.removeAll(idsWithUnchangedRoutes(unassigned, previous));
            }
        }
        for (Proxy proxy : unassigned) {
            Integer before = previous.ids().proxies().get(proxy.name());
            boolean isFree = before != null && (serviceKeys(proxy, state).isEmpty() || !inUse.contains(before));
            numbers.put(proxy.name(), before != null && isFree && claimed.add(before) ? before : next++);
        }
        return numbers;
    }

    private static Set<Integer> idsWithUnchangedRoutes(List<Proxy> proxies, ImagePlan previous) {
        Map<String, Proxy> byName = new HashMap<>();
        proxies.forEach(proxy -> byName.put(proxy.name(), proxy));
        Set<Integer> ids = new HashSet<>();
        for (ProxyPart part : previous.parts()) {
            if (byName.get(part.proxy().name()) instanceof Proxy proxy
                    && proxy.sourceRoutes().equals(part.proxy().sourceRoutes())
                    && proxy.sniRoutes().equals(part.proxy().sniRoutes())) {
                ids.add(part.number());
            }
        }
        return ids;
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
