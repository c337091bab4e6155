// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import io.weir.cli.client.NodeClient;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code weir standby}: takes a node out of service, or returns it. */
@Command(
        name = "standby",
        description = {
            "Hand this node's traffic to the other nodes, by BGP or VRRP; connections go on there.",
            "",
            "It waits until they hold its connections, and refuses if none can take the VIPs. The node stays out,"
                    + " also after a reboot, until 'weir standby --off'.",
            "",
            "Exit codes: 0 the VIPs have left, 1 they have not (and why), 3 no node answers.",
            "",
            "Example: weir standby && reboot"
        })
final class StandbyCommand extends NodeCommand {

    @Option(names = "--off", description = "Take part again")
    private boolean off;

    @Option(names = "--force", description = "Also if no other node can carry the connections on")
    private boolean force;

    @Override
    void validateOptions() {
        refuseIf(off && force, "--force is for going into standby: leave it out with --off");
    }

    @Override
    int call(NodeClient node) {
        return showMessage(off ? node.delete("standby") : node.post(force ? "standby?force=true" : "standby"));
    }
}
