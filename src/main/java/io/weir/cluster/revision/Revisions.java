// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.model.Change;
import io.weir.model.Desired;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * The operator's commands for changing the cluster's configuration. If a command throws {@link
 * io.weir.engine.RefusedException}, no node has applied the change.
 */
public interface Revisions {

    /**
     * @param name the name of the text's source, for error messages
     * @param parent the revision that the text is based on; empty for the current one
     * @param confirmSeconds the time after which the change is rolled back unless it is confirmed; 0 means never
     */
    record Draft(String name, String text, Optional<String> parent, int confirmSeconds) {}

    /**
     * @param parent the id of the revision before the change
     * @param effects how the change affects traffic; only a dry run includes the number of affected connections
     * @param isNew whether the configuration text changed
     */
    record Result(String message, String parent, List<Change> changes, List<String> effects, boolean isNew) {}

    Agreement.View view();

    /** The seconds left to confirm the newest revision before it is rolled back; empty if it needs no confirmation. */
    Optional<Long> secondsLeft();

    /** Reads a revision. {@code name} is its number or id, or is empty for the revision that this node runs. */
    Revision read(Optional<String> name);

    /** The two parts of a revision: its configuration text, and its access lists (encoded as comment lines). */
    record Parts(String text, String lists) {}

    Parts partsOf(Revision revision);

    Result apply(Draft draft, boolean isDryRun);

    /** Restores the named revision. Without a name, undoes the most recent change to the configuration text. */
    Result rollback(Optional<String> name, boolean isDryRun);

    /**
     * Confirms the newest revision, which cancels its automatic rollback. Also clears the alert about conflicting
     * revisions.
     */
    Result confirm();

    /** Creates a revision by applying a function to the current configuration. Comments in the text are kept. */
    Result change(UnaryOperator<Desired> change);
}
