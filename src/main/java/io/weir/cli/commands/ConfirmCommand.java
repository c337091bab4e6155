// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.cli.client.NodeClient;
import picocli.CommandLine.Command;

/** {@code weir confirm}: keeps the newest revision. */
@Command(
        name = "confirm",
        description = {
            "Keep a revision that was applied with --confirm, and end the alarm about changes that a split has left aside."
        })
final class ConfirmCommand extends RevisingCommand {

    @Override
    int call(NodeClient node) {
        return report(node.post("revisions/confirm"));
    }
}
