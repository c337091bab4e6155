// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.cli.client.NodeClient;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "apply", description = """
        Apply a configuration file on all nodes

        The file's proxies and shared settings become a new revision, on all nodes or on none.

        Example: weir apply new.edn --confirm 60""")
final class ApplyCommand extends TextCommand {

    @Parameters(paramLabel = "FILE", description = "The new configuration; -c names the node's own file")
    private Path file = Path.of("");

    @Option(
            names = "--restore",
            description = "Restore a backup made with 'weir history current', replacing all later changes")
    private boolean restore;

    @Override
    void run(NodeClient node) {
        apply(node, file, file.toString(), restore);
    }
}
