// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.cli.client.NodeClient;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code weir rollback}: restores an earlier revision. */
@Command(
        name = "rollback",
        description = {"Bring the text of an earlier revision back on all nodes, as a new revision."})
final class RollbackCommand extends RevisingCommand {

    @Parameters(
            arity = "0..1",
            paramLabel = "N",
            description = "Its number or id (default: the last one with another text)")
    private @Nullable String revision;

    @Option(names = "--dry-run", description = "Have all nodes check it, say what it does, and change nothing")
    private boolean dryRun;

    @Override
    int call(NodeClient node) {
        return report(node.post(NodeClient.path(
                "revisions/rollback",
                Map.of("to", Optional.ofNullable(revision), "dry-run", Optional.of("" + dryRun)))));
    }
}
