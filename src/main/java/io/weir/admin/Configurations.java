// SPDX-License-Identifier: Apache-2.0
package io.weir.admin;

import io.weir.cluster.revision.Revisions;
import io.weir.model.Change;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A node's configuration beside those of its peers. */
public interface Configurations {

    /** Empty without {@code :revisions true}. */
    Optional<? extends Revisions> revisions();

    /** From this node to each living peer, by its name. Empty for a peer that does not tell. */
    Map<String, Optional<List<Change>>> toPeers();

    /** From what runs to the node's file; empty if that is not meant to have it all. */
    Optional<List<Change>> toFile();

    /** The options of {@code weir setup} with which one new node can join. */
    String invite();
}
