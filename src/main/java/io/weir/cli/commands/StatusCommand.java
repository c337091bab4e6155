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

@Command(
        name = "status",
        description = {
            "Show problems, pools and traffic",
            "",
            "Lists the current problems, then each target with its weight and health, then failed connections, "
                    + "circuits, drains, VIPs and packet counts. -v adds the interfaces and their modes.",
            "",
            "If no node is running, it reads the pinned data path instead, which needs root, and notes that on "
                    + "stderr."
        })
final class StatusCommand extends PrintingCommand {

    @Mixin
    private final NodeOrPins source = new NodeOrPins();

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
