package io.weir.api;

import io.weir.engine.Snapshot.RouteStatus;
import io.weir.model.Group;
import io.weir.model.SourceRoute;
import java.util.List;

/** The source routes of one proxy. All methods throw RefusedException (UNKNOWN_PROXY) if the proxy does not exist. */
public interface Routes {

    /** Adds a route. Throws RefusedException (DUPLICATE_ROUTE, INVALID_GROUP, UNRESOLVED_NAME or NO_ROOM). */
    void add(SourceRoute route);

    /** Removes a route. Throws RefusedException (UNKNOWN_ROUTE). */
    void remove(SourceRoute.Source source);

    /** Replaces a route's targets. Throws RefusedException (UNKNOWN_ROUTE, INVALID_GROUP or NO_ROOM). */
    void replaceTargets(SourceRoute.Source source, Group group);

    /** Returns all routes, with each target's configured and effective weight and the reason for any difference. */
    List<RouteStatus> list();
}
