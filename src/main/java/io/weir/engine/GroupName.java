package io.weir.engine;

import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import java.util.Optional;

/**
 * Identifies a group of targets in the configuration. For a proxy's default group, both optional fields are empty.
 *
 * @param route the client prefix or host name, if the group belongs to a source route
 * @param serverName the server name, if the group belongs to an SNI route
 */
public record GroupName(String proxy, Optional<SourceRoute.Source> route, Optional<String> serverName) {

    /** Identifies the group of a source route, or the proxy's default group if {@code route} is empty. */
    public GroupName(String proxy, Optional<SourceRoute.Source> route) {
        this(proxy, route, Optional.empty());
    }

    public static GroupName of(String proxy, SniRoute route) {
        return new GroupName(proxy, Optional.empty(), Optional.of(route.hostname()));
    }
}
