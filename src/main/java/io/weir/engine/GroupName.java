package io.weir.engine;

import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import java.util.Optional;

/**
 * Identifies a group of targets in the configuration. For the default group, both optional parts are empty.
 *
 * @param route the source, if the group belongs to a source route
 * @param serverName the server name, if the group belongs to an SNI route
 */
public record GroupName(String proxy, Optional<SourceRoute.Source> route, Optional<String> serverName) {

    /** The default group, or that of a source route. */
    public GroupName(String proxy, Optional<SourceRoute.Source> route) {
        this(proxy, route, Optional.empty());
    }

    public static GroupName of(String proxy, SniRoute route) {
        return new GroupName(proxy, Optional.empty(), Optional.of(route.hostname()));
    }
}
