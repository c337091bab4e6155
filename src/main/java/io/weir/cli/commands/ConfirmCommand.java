// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.cli.client.NodeClient;
import picocli.CommandLine.Command;

@Command(name = "confirm", description = """
        Keep a revision that was applied with --confirm

        Also clears the alert about changes that were set aside after a cluster split.""")
final class ConfirmCommand extends NodeCommand {

    @Override
    void run(NodeClient node) {
        report(node.post("revisions/confirm"));
    }
}
