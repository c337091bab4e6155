// SPDX-License-Identifier: Apache-2.0
package io.weir.node.state;

import io.weir.node.host.RuntimeFile;
import io.weir.node.host.StandbyFile;
import io.weir.node.host.StateDirectory;
import java.nio.file.Path;
import java.util.List;

/**
 * The state files that {@code weir setup --undo} may delete. The node-id file must stay. Without it, the node would get
 * a new id, and its peers would report the old id as dead.
 *
 * @param revisions the revision files; delete them in this order to avoid dangling references
 * @param services the files for access lists, discovered targets, drains and standby
 * @param roles the file of VRRP roles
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
                        standby.runtimePath()),
                RuntimeFile.ROLES.path(pinPath));
    }
}
