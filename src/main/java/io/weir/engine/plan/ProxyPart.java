package io.weir.engine.plan;

import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.RouteStatus;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.engine.image.Image.ServiceKey;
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
}
