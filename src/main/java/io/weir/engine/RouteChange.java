package io.weir.engine;

import io.weir.model.Group;

/**
 * Reports that a route was added, replaced or removed, possibly together with its proxy. This is not a {@link Notice},
 * because a new subtype of that sealed interface would break exhaustive switches in existing programs.
 *
 * @param route the server name of an SNI route, or the source of a source route
 * @param group the route's targets; for a removed route, its last targets
 */
public record RouteChange(
        String proxy, Kind kind, String route, Action action, Group group, boolean sessionPersistence) {

    public enum Kind {
        SOURCE,
        SNI
    }

    public enum Action {
        ADDED,
        /** The route's targets, configured weights, checks or session persistence have changed. */
        REPLACED,
        REMOVED
    }
}
