package io.weir.api;

import io.weir.engine.Snapshot.SniRouteStatus;
import io.weir.model.Group;
import io.weir.model.SniRoute;
import java.util.List;

/**
 * The SNI routes of one proxy. All operations are refused with UNKNOWN_PROXY if the proxy does not exist. Names are
 * {@link SniRoute#normalised normalised} first; an invalid name throws {@link IllegalArgumentException}.
 */
public interface SniRoutes {

    /**
     * Adds a route. Refused with DUPLICATE_ROUTE, INVALID_GROUP, NO_ROOM, or INVALID_ROUTE if the proxy does not listen
     * on TCP.
     */
    void add(SniRoute route);

    /** Atomically replaces the route with the same name. Refused with UNKNOWN_ROUTE, INVALID_GROUP or NO_ROOM. */
    void replace(SniRoute route);

    /** Like {@link #replace}, but keeps the route's session persistence. */
    void replaceTargets(String hostname, Group group);

    /** Removes a route. Refused with UNKNOWN_ROUTE. */
    void remove(String hostname);

    /** Returns all routes with each target's configured weight, effective weight, and the reason for the latter. */
    List<SniRouteStatus> list();
}
