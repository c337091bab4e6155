package io.weir.engine.plan;

import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.RouteStatus;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.engine.image.Image.Match;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.model.Group;
import io.weir.model.Proxy;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The BPF map entries computed for one proxy. They are cached, so that the next update of the maps recomputes only the
 * target groups and routes that have changed.
 *
 * @param listeners the map keys of the listeners; empty if the proxy's interface does not exist
 * @param routes the source routes, in configuration order
 * @param sniRoutes the SNI routes, in configuration order
 * @param hasHosts whether any route's source is a host name
 * @param limits the {@code :max-connections} of the proxy's targets, by index
 */
record ProxyPart(
        Proxy proxy,
        int number,
        List<ServiceKey> listeners,
        GroupPart defaultGroup,
        List<RoutePart<RouteStatus>> routes,
        List<RoutePart<SniRouteStatus>> sniRoutes,
        boolean hasHosts,
        Map<Integer, Integer> limits,
        ProxyStatus status) {

    Ids.GroupKind kind() {
        return defaultGroup.kind();
    }

    Stream<RoutePart<?>> allRoutes() {
        return Stream.concat(routes.stream(), sniRoutes.stream());
    }

    /**
     * The cached weights and tables of one target group. An unchanged group keeps its instance, so compare instances
     * with {@code ==}.
     *
     * @param persistent whether the client's address alone selects the target
     * @param isUsed whether any listener or route uses the group
     */
    record GroupPart(Group group, boolean persistent, boolean isUsed, GroupKind kind, List<TargetStatus> status) {

        /** Adds each target's connection limit to {@code limits}, which is keyed by target index. */
        void addLimits(Map<Integer, Integer> limits) {
            if (group.options().isEmpty()) {
                return;
            }
            for (TargetStatus target : status) {
                int limit = group.options(target.target()).maxConnections();
                if (target.index() != 0 && limit != 0) {
                    limits.merge(target.index(), limit, Math::min);
                }
            }
        }
    }

    /** A source route or SNI route, compiled into BPF map entries. */
    record RoutePart<S>(GroupPart group, List<Match> keys, S status) {

        Ids.GroupKind kind() {
            return group.kind();
        }
    }
}
