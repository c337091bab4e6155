package io.weir.cli.commands;

import io.weir.admin.routes.StatusRoutes.ReadyView;
import picocli.CommandLine.Command;

@Command(name = "ready", description = """
        Exit with 0 if the node is ready for traffic

        A node is ready when its configuration is fully applied and it has received its peers' connections. No API \
        key is needed.

        Exit codes: 0 ready; 1 not ready, with the reason; 3 no node responds.""")
final class ReadyCommand extends NodeCommand {

    @Override
    void run() {
        ReadyView view = node().ready();
        showLine(view, view.ready() ? "ready" : "not ready: " + view.why());
        markFailedIf(!view.ready());
    }
}
