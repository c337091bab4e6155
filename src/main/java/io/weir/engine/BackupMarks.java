// SPDX-License-Identifier: Apache-2.0
package io.weir.engine;

import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.AnnotatedList;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.TargetSource;
import java.util.List;
import java.util.Set;

/**
 * Marks the targets that are backups because of their SRV priority. The marks are stored with a group's list of
 * targets, because {@link TargetStatus} is part of the Java API and cannot get a new field.
 */
public final class BackupMarks {

    private BackupMarks() {}

    public static List<TargetStatus> attach(List<TargetStatus> group, Set<Endpoint> backups) {
        return AnnotatedList.of(group, backups, Set.of());
    }

    /** {@code targets} must be the list that {@link #attach} returned, because a copy has no marks. */
    public static boolean isBackup(Group group, List<TargetStatus> targets, TargetStatus target) {
        Set<Endpoint> marked = AnnotatedList.note(targets, Set.of());
        return group.options(target.target()).backup()
                || target.endpoint().filter(marked::contains).isPresent()
                        && TargetSource.of(target.target().destination()).isPresent();
    }
}
