package io.weir.model;

import io.weir.model.Contradiction.LinkLocal.Why;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/** Validates targets with a link-local address. Such an address is valid on only one interface, called its zone. */
public final class BoundTargets {

    private BoundTargets() {}

    /** Always returns an empty set: link-local targets no longer need the TC hook. Kept for API compatibility. */
    public static Set<String> needTc(List<Proxy> proxies) {
        return Set.of();
    }

    /**
     * Reports two errors of link-local targets: the target's interface is missing from both the listeners and an
     * explicit {@code :reply-interfaces}, or another target has the same address and port on a different interface.
     */
    static void check(List<Proxy> proxies, Settings settings, Consumer<Contradiction> found) {
        Set<String> caught = new HashSet<>(settings.replyInterfaces().orElse(List.of()));
        proxies.forEach(proxy -> caught.addAll(proxy.listen().interfaces()));
        Map<Endpoint, Endpoint> first = new HashMap<>();
        for (int i = 0; i < proxies.size(); i++) {
            for (Endpoint target : in(proxies.get(i))) {
                Endpoint withoutZone = new Endpoint(target.address(), Optional.empty(), target.port());
                if (!first.computeIfAbsent(withoutZone, absent -> target).equals(target)) {
                    found.accept(new Contradiction.LinkLocal(i, target, Why.ALIKE));
                }
                if (settings.replyInterfaces().isPresent()
                        && target.zone().filter(caught::contains).isEmpty()) {
                    found.accept(new Contradiction.LinkLocal(i, target, Why.REPLIES_MISSED));
                }
            }
        }
    }

    /** Returns the proxy's link-local targets. This runs for every proxy on every change, so it avoids streams. */
    private static Set<Endpoint> in(Proxy proxy) {
        Set<Endpoint> found = collect(proxy.defaultGroup(), Set.of());
        List<SourceRoute> routes = proxy.sourceRoutes();
        for (int i = 0; i < routes.size(); i++) {
            found = collect(routes.get(i).group(), found);
        }
        for (SniRoute route : proxy.sniRoutes()) {
            found = collect(route.group(), found);
        }
        return found;
    }

    /** Returns {@code before} plus the group's link-local targets. The set is copied only if something is added. */
    private static Set<Endpoint> collect(Group group, Set<Endpoint> before) {
        Set<Endpoint> found = before;
        List<Target> targets = group.targets();
        for (int i = 0; i < targets.size(); i++) {
            if (targets.get(i).destination() instanceof Destination.Fixed(Endpoint endpoint)
                    && endpoint.zone().isPresent()
                    && !found.contains(endpoint)) {
                found = new LinkedHashSet<>(found);
                found.add(endpoint);
            }
        }
        return found;
    }
}
