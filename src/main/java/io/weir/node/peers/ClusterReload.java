package io.weir.node.peers;

import io.weir.model.Change;
import java.util.Optional;

/**
 * Cluster settings that were read again and are not yet applied.
 *
 * @param change the difference in the keyring; empty if there is none
 * @param apply puts the settings into effect
 */
public record ClusterReload(Optional<Change> change, Runnable apply) {

    /** For a node without a cluster. */
    public static final ClusterReload NONE = new ClusterReload(Optional.empty(), () -> {});
}
