// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(name = "standby", description = """
        Hand this node's traffic over to the other nodes

        Waits until the other nodes have replicated this node's connections, then moves the VIPs by BGP or VRRP, so \
        that the connections continue. It refuses if no other node can take the VIPs. The node stays in standby, \
        also after a reboot, until 'weir standby --off'.

        Exit codes: 0 the VIPs have moved; 1 they have not, with the reason; 3 no node responds.

        Example: weir standby && reboot""")
final class StandbyCommand extends NodeCommand {

    @Option(names = "--off", description = "Leave standby")
    private boolean off;

    @Option(names = "--force", description = "Enter standby even if no other node can take the connections")
    private boolean force;

    @Override
    void run() {
        refuseIf(off && force, "--force cannot be combined with --off");

        showMessage(off ? node().delete("standby") : node().post(force ? "standby?force=true" : "standby"));
    }
}
