package io.weir.engine;

import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import java.util.Optional;

/**
 * A group by its place in the configuration.
 *
 * @param route the source of a source route's group
 * @param serverName of an SNI route's group; both are empty for the default group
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
