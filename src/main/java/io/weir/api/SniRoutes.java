package io.weir.api;

import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.model.Group;
import io.weir.model.SniRoute;
import java.util.List;

/**
 * The SNI routes of one proxy. All methods throw RefusedException (UNKNOWN_PROXY) if the proxy does not exist. Names
 * are {@link SniRoute#normalised normalised} first; an invalid name throws {@link IllegalArgumentException}.
 */
public interface SniRoutes {

    /**
     * Adds a route. Throws RefusedException with the reason DUPLICATE_ROUTE, INVALID_GROUP, NO_ROOM or INVALID_ROUTE.
     * INVALID_ROUTE means that the proxy does not listen on TCP.
     */
    void add(SniRoute route);

    /** Atomically replaces a route by name. Throws RefusedException (UNKNOWN_ROUTE, INVALID_GROUP or NO_ROOM). */
    void replace(SniRoute route);

    /** Like {@link #replace}, but keeps the route's session persistence. */
    void replaceTargets(String hostname, Group group);

    /** Removes a route. Throws RefusedException (UNKNOWN_ROUTE). */
    void remove(String hostname);

    /** Returns all routes, with each target's configured and effective weight and the reason for any difference. */
    List<SniRouteStatus> list();
}
