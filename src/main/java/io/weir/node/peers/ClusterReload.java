package io.weir.node.peers;

import io.weir.model.Change;
import java.util.Optional;

/** A pending reload of cluster settings. {@code apply} performs it; {@code change} is set if the keyring differs. */
public record ClusterReload(Optional<Change> change, Runnable apply) {

    public static final ClusterReload NONE = new ClusterReload(Optional.empty(), () -> {});
}
