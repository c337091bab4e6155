package io.weir.engine;

import io.weir.model.Group;

/**
 * A route was added, replaced or removed, alone or with its proxy. It is no {@link Notice}, because programs switch over all
 * kinds of those.
 *
 * @param route the server name of an SNI route, or the source of a source route
 * @param group its targets; of a removed route, the last ones
 */
public record RouteChange(
        String proxy, Kind kind, String route, Action action, Group group, boolean sessionPersistence) {

    public enum Kind {
        SOURCE,
        SNI
    }

    public enum Action {
        ADDED,
        /** It has other targets, configured weights, checks or session persistence. */
        REPLACED,
        REMOVED
    }
}
