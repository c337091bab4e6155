// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.cluster.revision.ConfigFrame.Verdict;
import java.util.Optional;

/** Applies revisions to the running node. */
public interface Runner {

    /** Checks whether the node can run a revision. Only a dry run needs to count connections to removed targets. */
    Verdict check(Revision revision, boolean isDryRun);

    /** Applies a revision. On failure, the node keeps its previous configuration and the error is returned. */
    Optional<String> run(Revision revision);
}
