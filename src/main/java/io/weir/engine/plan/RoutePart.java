package io.weir.engine.plan;

import io.weir.engine.image.Image.Match;
import java.util.List;

/**
 * The computed map entries of a source route or an SNI route, with the route's status for snapshots.
 *
 * @param keys the route's keys in the BPF map; empty if the proxy has no listener. If two routes have the same key, the
 *     key belongs only to the earlier route
 */
record RoutePart<S>(GroupPart group, List<Match> keys, S status) {

    Ids.GroupKind kind() {
        return group.kind();
    }
}
