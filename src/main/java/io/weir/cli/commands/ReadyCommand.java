package io.weir.cli.commands;

import io.weir.admin.routes.StatusRoutes.ReadyView;
import io.weir.cli.ExitCode;
import io.weir.cli.client.NodeClient;
import picocli.CommandLine.Command;

/** {@code weir ready}: reports by its exit code whether the node is ready. */
@Command(
        name = "ready",
        description = {
            "Say whether the data path holds all that the node wants of it, and the connections of its peers; needs no key.",
            "",
            "Exit codes: 0 it does, 1 it does not yet (and why), 3 no node answers."
        })
final class ReadyCommand extends NodeCommand {

    @Override
    int call(NodeClient node) {
        ReadyView view = node.ready();
        show(view, () -> out().println(view.ready() ? "ready" : "not ready: " + view.why()));
        return view.ready() ? ExitCode.DONE : ExitCode.FAILED;
    }
}
