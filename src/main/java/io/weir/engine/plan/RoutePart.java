package io.weir.engine.plan;

import io.weir.engine.image.Image.Match;
import java.util.List;

/** A source route or SNI route, compiled into BPF map entries. */
record RoutePart<S>(GroupPart group, List<Match> keys, S status) {

    Ids.GroupKind kind() {
        return group.kind();
    }
}
