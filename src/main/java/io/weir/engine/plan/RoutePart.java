package io.weir.engine.plan;

import io.weir.engine.Snapshot.RouteStatus;
import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.engine.image.Image.Match;
import io.weir.engine.image.Image.RouteKey;
import io.weir.engine.image.Image.SniKey;
import io.weir.model.SourceRoute;
import java.util.List;

/** The computed map entries of one route. Instances are compared by identity. */
sealed interface RoutePart {

    GroupPart group();

    /**
     * Returns the route's keys in the BPF map. If two routes have the same key, the key belongs only to the earlier
     * route. The result is empty if the proxy has no listener.
     */
    List<? extends Match> keys();

    record OfSource(SourceRoute route, GroupPart group, List<RouteKey> keys, RouteStatus status) implements RoutePart {}

    record OfName(GroupPart group, List<SniKey> keys, SniRouteStatus status) implements RoutePart {}
}
