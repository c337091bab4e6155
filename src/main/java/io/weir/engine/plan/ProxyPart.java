package io.weir.engine.plan;

import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.model.Proxy;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The planned part of one proxy. Reused while the proxy is the same object and no observation about it changed. Otherwise its
 * unchanged groups and routes are reused.
 *
 * @param listeners empty: its interface does not exist
 * @param defaultGroup the group for connections that match no route
 * @param routes one for each source route, in the order of the configuration
 * @param sniRoutes the same for SNI routes
 * @param hasHosts whether any source is a host name
 * @param limits the {@code :max-connections} of its targets, by their indices
 */
record ProxyPart(
        Proxy proxy,
        int number,
        List<ServiceKey> listeners,
        GroupPart defaultGroup,
        List<RoutePart.OfSource> routes,
        List<RoutePart.OfName> sniRoutes,
        boolean hasHosts,
        Map<Integer, Integer> limits,
        ProxyStatus status) {

    Stream<RoutePart> allRoutes() {
        return Stream.concat(routes.stream(), sniRoutes.stream());
    }
}
