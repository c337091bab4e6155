// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.cluster.revision.ConfigFrame.Verdict;
import java.util.Optional;

/** Applies revisions (versions of the cluster's shared configuration) to the running node. */
public interface Runner {

    /** Checks whether the node can apply a revision. A dry run also counts connections to the removed targets. */
    Verdict check(Revision revision, boolean isDryRun);

    /** Applies a revision. On failure, the node keeps its previous configuration and the error is returned. */
    Optional<String> run(Revision revision);
}
