// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.cli.client.NodeClient;
import io.weir.cli.client.QueryString;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "rollback", description = """
        Restore an earlier revision on all nodes

        The earlier text becomes a new revision.""")
final class RollbackCommand extends NodeCommand {

    @Parameters(
            arity = "0..1",
            paramLabel = "N",
            description = "The revision's number or id (default: the latest one with a different text)")
    private @Nullable String revision;

    @Option(names = "--dry-run", description = "Validate on all nodes and show the changes without applying them")
    private boolean dryRun;

    @Override
    void run(NodeClient node) {
        QueryString query = QueryString.of("to", revision).with("dry-run", dryRun);
        report(node.post("revisions/rollback" + query.text()));
    }
}
