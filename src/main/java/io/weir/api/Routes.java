package io.weir.api;

import io.weir.engine.Snapshot.RouteStatus;
import io.weir.model.Group;
import io.weir.model.SourceRoute;
import java.util.List;

/** The source routes of one proxy. All operations are refused with UNKNOWN_PROXY if the proxy does not exist. */
public interface Routes {

    /** Adds a route. Refused with DUPLICATE_ROUTE, INVALID_GROUP, UNRESOLVED_NAME or NO_ROOM. */
    void add(SourceRoute route);

    /** Removes a route. Refused with UNKNOWN_ROUTE. */
    void remove(SourceRoute.Source source);

    /** Replaces a route's targets. Refused with UNKNOWN_ROUTE, INVALID_GROUP or NO_ROOM. */
    void replaceTargets(SourceRoute.Source source, Group group);

    /** Returns all routes with each target's configured weight, effective weight, and the reason for the latter. */
    List<RouteStatus> list();
}
