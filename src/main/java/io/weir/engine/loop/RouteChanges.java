package io.weir.engine.loop;

import io.weir.engine.RouteChange;
import io.weir.engine.RouteChange.Action;
import io.weir.engine.RouteChange.Kind;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Alignment;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** Finds the routes that were added, replaced or removed between two snapshots. */
final class RouteChanges {

    private RouteChanges() {}

    static List<RouteChange> between(Snapshot before, Snapshot after) {
        List<RouteChange> changes = new ArrayList<>();
        for (Versions<ProxyStatus> status :
                differing(before.proxies(), after.proxies(), one -> one.proxy().name())) {
            Versions<Proxy> proxy = status.map(ProxyStatus::proxy);
            for (Versions<SourceRoute> route : differing(
                    proxy.map(Proxy::sourceRoutes), one -> one.source().text())) {
                change(proxy.name(), Kind.SOURCE, route.map(one -> new Choice(one.group(), one.sessionPersistence())))
                        .ifPresent(changes::add);
            }
            for (Versions<SniRoute> route : differing(proxy.map(Proxy::sniRoutes), SniRoute::hostname)) {
                change(proxy.name(), Kind.SNI, route.map(one -> new Choice(one.group(), one.sessionPersistence())))
                        .ifPresent(changes::add);
            }
        }
        return List.copyOf(changes);
    }

    /** The old and the new version of a proxy or route. At least one version is present. */
    private record Versions<T>(String name, Optional<T> before, Optional<T> after) {
        <U> Versions<U> map(Function<T, U> part) {
            return new Versions<>(name, before.map(part), after.map(part));
        }
    }

    /** The settings of a route that determine which target it chooses. */
    private record Choice(Group group, boolean persistent) {
        /** Whether two routes have the same targets and options. The order of the targets is ignored. */
        boolean isLike(Choice other) {
            return equals(other)
                    || persistent == other.persistent
                            && group.options().equals(other.group.options())
                            && group.optional().equals(other.group.optional())
                            && Set.copyOf(group.targets()).equals(Set.copyOf(other.group.targets()));
        }
    }

    private static Optional<RouteChange> change(String proxy, Kind kind, Versions<Choice> route) {
        Choice last = route.after().or(route::before).orElseThrow();
        Action action = route.before().isEmpty() ? Action.ADDED : Action.REMOVED;
        if (route.before().isPresent() && route.after().isPresent()) {
            if (last.isLike(route.before().get())) {
                return Optional.empty();
            }
            action = Action.REPLACED;
        }
        return Optional.of(new RouteChange(proxy, kind, route.name(), action, last.group(), last.persistent()));
    }

    private static <T> List<Versions<T>> differing(Versions<List<T>> lists, Function<T, String> naming) {
        return differing(lists.before().orElse(List.of()), lists.after().orElse(List.of()), naming);
    }

    /**
     * Pairs the old and new version of each changed item by name. An item is unchanged if the same object is in both
     * lists. Comparing by identity avoids hashing every route.
     */
    private static <T> List<Versions<T>> differing(List<T> before, List<T> after, Function<T, String> naming) {
        int[] positions = Alignment.of(before, after);
        Map<String, T> gone = new LinkedHashMap<>();
        Alignment.missing(before, positions).forEach(one -> gone.put(naming.apply(one), one));
        List<Versions<T>> found = new ArrayList<>();
        for (int i = 0; i < positions.length; i++) {
            if (positions[i] < 0) {
                String name = naming.apply(after.get(i));
                found.add(new Versions<>(name, Optional.ofNullable(gone.remove(name)), Optional.of(after.get(i))));
            }
        }
        gone.forEach((name, one) -> found.add(new Versions<>(name, Optional.of(one), Optional.empty())));
        return found;
    }
}
