package io.weir.node.peers;

import io.weir.model.Change;
import java.util.Optional;

/**
 * Cluster settings that were reloaded but are not applied yet.
 *
 * @param change the change of the keyring; empty if it is unchanged
 * @param apply applies the settings
 */
public record ClusterReload(Optional<Change> change, Runnable apply) {

    /** For a node without a cluster. */
    public static final ClusterReload NONE = new ClusterReload(Optional.empty(), () -> {});
}
