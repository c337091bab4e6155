// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.cluster.revision.ConfigFrame.Verdict;
import java.util.Optional;

/** Port: the node that runs revisions. */
public interface Runner {

    /** Whether it could run one. Only a dry run needs {@link Verdict#stranded}. */
    Verdict check(Revision revision, boolean isDryRun);

    /** @return why the node goes on with what it had */
    Optional<String> run(Revision revision);
}
