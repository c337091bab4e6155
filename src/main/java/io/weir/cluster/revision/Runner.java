// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.cluster.revision.ConfigFrame.Verdict;
import java.util.Optional;

/** Applies revisions to the running node. */
public interface Runner {

    /** Checks whether the node can run a revision. {@link Verdict#stranded} is needed only for a dry run. */
    Verdict check(Revision revision, boolean isDryRun);

    /** Runs a revision. On failure, returns the error, and the node keeps its previous configuration. */
    Optional<String> run(Revision revision);
}
