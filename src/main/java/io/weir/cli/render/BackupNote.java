package io.weir.cli.render;

import io.weir.admin.routes.StatusRoutes;
import io.weir.admin.routes.StatusRoutes.VipView;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import java.util.List;
import java.util.Optional;

/** Tells the user that this node is a VRRP backup, and therefore has no traffic to show. */
public final class BackupNote {

    private BackupNote() {}

    /** Returns the note if the node has VRRP instances and is the master of none of them; otherwise empty. */
    public static Optional<String> of(NodeClient node) {
        try {
            List<VipView> vips = ViewReader.read(node.get("status"), StatusRoutes.StatusView.class)
                    .vips();
            return vips.isEmpty() || vips.stream().anyMatch(vip -> vip.role().equals("master"))
                    ? Optional.empty()
                    : Optional.of(
                            "this node is the backup: the traffic is on the other node, so run this command there");
        } catch (CommandFailure failed) {
            if (failed.exitCode() == ExitCode.UNREACHABLE) {
                throw failed; // the node is unreachable; fail now, or the next request would time out as well
            }
            return Optional.empty(); // the command's next request will hit the same error and report it
        }
    }
}
