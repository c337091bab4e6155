// SPDX-License-Identifier: Apache-2.0
package io.weir.engine;

import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.AnnotatedList;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.TargetSource;
import java.util.List;
import java.util.Set;

/** Marks the targets that are backups because of their SRV priority. See {@link AnnotatedList} for the storage. */
public final class BackupMarks {

    private BackupMarks() {}

    public static List<TargetStatus> attach(List<TargetStatus> group, Set<Endpoint> backups) {
        return AnnotatedList.of(group, backups, Set.of());
    }

    /**
     * Whether the target is a backup. Pass the list that {@link #attach} returned, because a copy loses the backup
     * marks.
     */
    public static boolean isBackup(Group group, List<TargetStatus> targets, TargetStatus target) {
        Set<Endpoint> marked = AnnotatedList.note(targets, Set.of());
        return group.options(target.target()).backup()
                || target.endpoint().filter(marked::contains).isPresent()
                        && TargetSource.of(target.target().destination()).isPresent();
    }
}
