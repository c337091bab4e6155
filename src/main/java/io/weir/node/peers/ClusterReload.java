package io.weir.node.peers;

import io.weir.model.Change;
import java.util.Optional;

/** Cluster settings that were reloaded but are not applied yet. {@code change} describes any keyring change. */
public record ClusterReload(Optional<Change> change, Runnable apply) {

    public static final ClusterReload NONE = new ClusterReload(Optional.empty(), () -> {});
}
