// SPDX-License-Identifier: Apache-2.0
package io.weir.admin;

import io.weir.cluster.revision.Revisions;
import io.weir.model.Change;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Gives access to a node's configuration revisions, and compares its configuration with peers and its file. */
public interface Configurations {

    /** The node's history of configuration revisions; empty unless {@code :revisions} is enabled. */
    Optional<? extends Revisions> revisions();

    /**
     * Compares this node's configuration with that of each live peer, and returns the differences by peer name. The
     * value is empty for a peer that does not report its configuration.
     */
    Map<String, Optional<List<Change>>> toPeers();

    /**
     * Returns the differences between the running configuration and the node's configuration file. Returns empty if the
     * node has no file, or uses revisions.
     */
    Optional<List<Change>> toFile();

    /** Creates an invitation for one new node to join the cluster. Returns the options for {@code weir setup}. */
    String invite();
}
