package io.weir.cli.commands;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.weir.cli.CliJson;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.cli.StatusView;
import io.weir.cli.client.NodeOrPins;
import io.weir.cli.render.NodeStatus;
import io.weir.cli.render.PinnedStatusPage;
import java.io.PrintWriter;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code weir status}: shows the status of the node, or of the pinned data path if no node runs. */
@Command(
        name = "status",
        description = {
            "Show how the node is: interfaces, targets with their weights and why they have them, circuits, drains, and"
                    + " packets that were not plainly forwarded.",
            "",
            "When no node runs here, the pinned data path is read instead, which needs root and says so on stderr."
        })
final class StatusCommand extends PrintingCommand {

    private final CommandServices services;

    @Mixin
    private final NodeOrPins source = new NodeOrPins();

    StatusCommand(CommandServices services) {
        this.services = services;
    }

    /** The status of a pinned data path as JSON. */
    record PinnedView(
            String source,
            String pinPath,
            @Nullable String elsewhere,
            @JsonUnwrapped StatusView status) {

        static PinnedView of(Path pinPath, StatusView status) {
            return new PinnedView(
                    "data-path", pinPath.toString(), status.elsewhere().orElse(null), status);
        }
    }

    @Override
    public Integer call() {
        PrintWriter out = out();
        boolean json = isJson();
        Runnable page = source.read(
                services,
                node -> {
                    NodeStatus status = NodeStatus.of(node);
                    return json ? () -> out.println(CliJson.write(status.json())) : () -> status.print(out);
                },
                path -> {
                    StatusView status = services.status(path);
                    return json
                            ? () -> out.println(CliJson.write(PinnedView.of(path, status)))
                            : () -> PinnedStatusPage.print(status, out);
                },
                this::note);
        page.run();
        return ExitCode.DONE;
    }
}
