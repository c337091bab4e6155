// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.render;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.client.NodeClient;
import java.util.Optional;

/** Says why a backup has nothing to show. */
public final class BackupNote {

    private BackupNote() {}

    /** Empty unless keepalived has given this node none of its VIPs. */
    public static Optional<String> of(NodeClient node) {
        JsonNode vips;
        try {
            vips = node.get("status").path("vips");
        } catch (CommandFailure failed) {
            if (failed.exitCode() == ExitCode.UNREACHABLE) {
                throw failed; // the command's own request would wait as long again
            }
            // The command's own request says what is wrong with the node.
            return Optional.empty();
        }
        return vips.isEmpty() || vips.findValuesAsText("role").contains("master")
                ? Optional.empty()
                : Optional.of("this node is the backup: the traffic is on the other node, so ask there");
    }
}
