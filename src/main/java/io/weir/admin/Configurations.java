// SPDX-License-Identifier: Apache-2.0
package io.weir.admin;

import io.weir.cluster.revision.Revisions;
import io.weir.model.Change;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Revisions of a node's configuration, and its differences from the peers and from its file. */
public interface Configurations {

    /** The node's revisions; empty without {@code :revisions true}. */
    Optional<? extends Revisions> revisions();

    /**
     * The differences from this node to each live peer, by peer name. Empty for a peer that does not report its
     * configuration.
     */
    Map<String, Optional<List<Change>>> toPeers();

    /**
     * The differences from the running configuration to the node's file; empty if the file is not expected to be
     * complete.
     */
    Optional<List<Change>> toFile();

    /** The {@code weir setup} options that let one new node join. */
    String invite();
}
