package io.weir.cli.commands;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.weir.cli.ExitCode;
import io.weir.cli.StatusView;
import io.weir.cli.client.NodeClient;
import io.weir.cli.client.NodeOrPins;
import io.weir.cli.render.NodeStatus;
import io.weir.cli.render.PinnedStatusPage;
import java.nio.file.Path;
import java.util.Optional;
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

    @Mixin
    private final NodeOrPins source = new NodeOrPins();

    /** The status of a pinned data path as JSON. */
    record PinnedView(
            String source,
            String pinPath,
            Optional<String> elsewhere,
            @JsonUnwrapped StatusView status) {}

    @Override
    public Integer call() {
        source.read(services(), this::fromNode, this::fromPins, this::note).run();
        return ExitCode.DONE;
    }

    private Runnable fromNode(NodeClient node) {
        NodeStatus status = NodeStatus.of(node);
        return () -> show(status.json(), () -> status.print(out(), common.verbose));
    }

    private Runnable fromPins(Path pinPath) {
        StatusView status = services().pinned(pinPath).status();
        PinnedView json = new PinnedView("data-path", pinPath.toString(), status.elsewhere(), status);
        return () -> show(json, () -> PinnedStatusPage.print(status, out(), common.verbose));
    }
}
