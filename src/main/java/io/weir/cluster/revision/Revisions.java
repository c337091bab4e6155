// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.model.Change;
import io.weir.model.Desired;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/** What operators do with revisions. A change throws {@link io.weir.engine.RefusedException} if it is on no node. */
public interface Revisions {

    /**
     * @param name in errors
     * @param parent the revision that the text was made from; empty for the present one
     * @param confirmSeconds after which it takes itself back; 0: never
     */
    record Draft(String name, String text, Optional<String> parent, int confirmSeconds) {}

    /**
     * @param parent the id of the revision that it is compared with
     * @param effects what it does to traffic; only a dry run counts connections
     * @param isNew false if the text is that of the present revision
     */
    record Result(String message, String parent, List<Change> changes, List<String> effects, boolean isNew) {}

    Agreement.View view();

    /** The seconds until the newest revision takes itself back. */
    Optional<Long> secondsLeft();

    /** @param name a number or an id; empty for the one that this node runs */
    Revision read(Optional<String> name);

    /** The text of a revision without the comment lines that store its lists of clients, and those lines. */
    record Parts(String text, String lists) {}

    default Parts partsOf(Revision revision) {
        return new Parts(revision.text(), "");
    }

    /** @param isDryRun only has all nodes check it */
    Result apply(Draft draft, boolean isDryRun);

    /** @param name of the revision whose text comes back; empty for the last one with another text */
    Result rollback(Optional<String> name, boolean isDryRun);

    /** Keeps a revision that would take itself back, and ends the alarm about a fork. */
    Result confirm();

    /** Makes a revision of what a function makes of the present configuration. The comments of the text stay. */
    Result change(UnaryOperator<Desired> change);
}
