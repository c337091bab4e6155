package io.weir.engine.loop;

import io.weir.engine.RouteChange;
import io.weir.engine.RouteChange.Action;
import io.weir.engine.RouteChange.Kind;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Alignment;
import io.weir.model.Group;
import io.weir.model.Proxy;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;

/** Finds the routes that were added, replaced or removed between two snapshots. */
final class RouteChanges {

    private final List<RouteChange> changes = new ArrayList<>();

    static List<RouteChange> between(Snapshot before, Snapshot after) {
        RouteChanges diff = new RouteChanges();
        Map<String, Proxy> removed = new LinkedHashMap<>();
        before.proxies().forEach(status -> removed.put(status.proxy().name(), status.proxy()));
        for (ProxyStatus status : after.proxies()) {
            Proxy proxy = status.proxy();
            Proxy previous = removed.remove(proxy.name());
            if (previous != proxy) {
                diff.compare(previous == null ? withoutRoutes(proxy) : previous, proxy);
            }
        }
        removed.values().forEach(proxy -> diff.compare(proxy, withoutRoutes(proxy)));
        return List.copyOf(diff.changes);
    }

    private static Proxy withoutRoutes(Proxy proxy) {
        return proxy.withSourceRoutes(List.of()).withSniRoutes(List.of());
    }

    private void compare(Proxy before, Proxy after) {
        compare(before.sourceRoutes(), after.sourceRoutes(), (route, action) -> {
            String source = route.source().text();
            return new RouteChange(
                    after.name(), Kind.SOURCE, source, action, route.group(), route.sessionPersistence());
        });
        compare(before.sniRoutes(), after.sniRoutes(), (route, action) -> {
            String host = route.hostname();
            return new RouteChange(after.name(), Kind.SNI, host, action, route.group(), route.sessionPersistence());
        });
    }

    /** Records the added, removed and replaced routes. For speed, route objects that are in both lists are skipped. */
    private <R> void compare(List<R> before, List<R> after, BiFunction<R, Action, RouteChange> describe) {
        int[] positions = Alignment.of(before, after);
        Map<String, RouteChange> removals = new LinkedHashMap<>();
        for (R route : Alignment.missing(before, positions)) {
            RouteChange removal = describe.apply(route, Action.REMOVED);
            removals.put(removal.route(), removal);
        }
        for (int i = 0; i < positions.length; i++) {
            if (positions[i] < 0) {
                RouteChange added = describe.apply(after.get(i), Action.ADDED);
                RouteChange old = removals.remove(added.route());
                if (old == null) {
                    changes.add(added);
                } else if (old.sessionPersistence() != added.sessionPersistence()
                        || !equalsIgnoringOrder(old.group(), added.group())) {
                    changes.add(describe.apply(after.get(i), Action.REPLACED));
                }
            }
        }
        changes.addAll(removals.values());
    }

    private static boolean equalsIgnoringOrder(Group first, Group second) {
        return first.equals(second)
                || first.options().equals(second.options())
                        && first.optional().equals(second.optional())
                        && Set.copyOf(first.targets()).equals(Set.copyOf(second.targets()));
    }
}
