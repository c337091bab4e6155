// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.linux.files.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A marker file that keeps a node in standby across reboots. It is empty, so it can be created even on a full disk.
 *
 * @param runtimePath the fallback in the runtime directory, used if {@code path} cannot be created
 */
public record StandbyFile(Path path, Path runtimePath) {

    public static final String REASON = "this node is in standby, and takes no VIP until 'weir standby --off'";

    public static StandbyFile of(Path pinPath) {
        return new StandbyFile(StateDirectory.file("standby", pinPath), RuntimeFile.STANDBY.path(pinPath));
    }

    public boolean exists() {
        return Files.exists(path) || Files.exists(runtimePath);
    }

    public void setUntilReboot() throws IOException {
        OwnFiles.replace(runtimePath, "", OwnFiles.FOR_ALL);
    }

    /** Creates or removes the standby file, and syncs the change to disk because a reboot may follow at once. */
    public void set(boolean standby) throws IOException {
        if (standby) {
            OwnFiles.replace(path, "", OwnFiles.FOR_ALL);
            return;
        }
        if (Files.exists(runtimePath)) {
            OwnFiles.remove(runtimePath);
        }
        if (exists()) {
            OwnFiles.remove(path);
            OwnFiles.syncParent(path);
        }
    }
}
