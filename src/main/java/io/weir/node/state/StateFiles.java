// SPDX-License-Identifier: Apache-2.0
package io.weir.node.state;

import io.weir.node.host.RuntimeFile;
import io.weir.node.host.StandbyFile;
import io.weir.node.host.StateDirectory;
import java.nio.file.Path;
import java.util.List;

/**
 * The files in which a node stores state that would override a new configuration. The files need not exist. The node's
 * id file is left out, because after its removal the peers would report the old id as a dead node.
 *
 * @param revisions the revision files, in the order in which to remove them. The files that name the running revision
 *     come before the stored revisions, because a node refuses to start if its running revision is missing
 * @param services the state of the node's services: access lists, discovered targets, drains and standby
 * @param roles the VRRP roles that keepalived last reported
 */
public record StateFiles(List<Path> revisions, List<Path> services, Path roles) {

    public static StateFiles of(Path pinPath) {
        StandbyFile standby = StandbyFile.of(pinPath);
        return new StateFiles(
                List.of(
                        RuntimeFile.RUNNING_REVISION.path(pinPath),
                        StateDirectory.file("running", pinPath),
                        StateDirectory.file("revisions", pinPath)),
                List.of(
                        StateDirectory.file("lists", pinPath),
                        StateDirectory.file("discovered", pinPath),
                        StateDirectory.file("state", pinPath),
                        standby.path(),
                        standby.untilReboot()),
                RuntimeFile.ROLES.path(pinPath));
    }
}
