package io.weir.engine;

import io.weir.model.Group;

/**
 * Reports that a route was added, replaced or removed. Unlike similar events, this is not a {@link Notice}, because
 * adding a subtype to that sealed interface would break the public API.
 *
 * @param route the server name or client source that the route matches
 * @param group the route's most recent targets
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
