package io.weir.engine.plan;

import io.weir.engine.image.Image.Match;
import java.util.List;

/**
 * The computed map entries and status of a source route or SNI route.
 *
 * @param keys the route's BPF map keys, except those that an earlier route uses; empty if the proxy has no listener
 */
record RoutePart<S>(GroupPart group, List<Match> keys, S status) {

    Ids.GroupKind kind() {
        return group.kind();
    }
}
