// SPDX-License-Identifier: Apache-2.0
package io.weir.engine;

import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.AnnotatedList;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.TargetSource;
import java.util.Iterator;
import java.util.List;
import java.util.Set;

/**
 * A target group together with the status of its targets.
 *
 * @param srvBackups the targets that are backups because of their SRV priority
 */
public record GroupStatus(Group group, List<TargetStatus> targets, Set<Endpoint> srvBackups) {

    /** Stores a group's SRV backups as a hidden field of a snapshot; see {@link AnnotatedList}. */
    public static List<TargetStatus> withBackups(List<TargetStatus> targets, Set<Endpoint> srvBackups) {
        return AnnotatedList.of(targets, srvBackups, Set.of());
    }

    /** Returns a proxy's groups: first the default group, then those of source routes, then those of SNI routes. */
    public static List<GroupStatus> of(Snapshot.ProxyStatus status) {
        Iterator<Group> groups = status.proxy().groups().iterator();
        return status.groups()
                .map(targets -> new GroupStatus(groups.next(), targets, AnnotatedList.note(targets, Set.of())))
                .toList();
    }

    public boolean isBackup(TargetStatus target) {
        return group.options(target.target()).backup()
                || target.endpoint().filter(srvBackups::contains).isPresent()
                        && TargetSource.of(target.target().destination()).isPresent();
    }
}
