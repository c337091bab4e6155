// SPDX-License-Identifier: Apache-2.0
package io.weir.node.state;

import io.weir.node.host.RuntimeFile;
import io.weir.node.host.StandbyFile;
import io.weir.node.host.StateDirectory;
import java.nio.file.Path;
import java.util.List;

/**
 * The stored files that would carry a node's past into a new configuration. The node's id is not among them, because
 * the peers would report the old id as a dead node. The files need not exist.
 *
 * @param revisions the revisions. The records of the running revision come first, because a node refuses to start if it
 *     finds a record without the revision
 * @param services what the node knows about its services: access lists, discovered targets, drains and standby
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
