package io.weir.cli.commands;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.CliJson;
import io.weir.cli.PinnedStatusView;
import io.weir.cli.client.NodeClient;
import io.weir.cli.client.NodeOrPins;
import io.weir.cli.render.NodeStatus;
import io.weir.cli.render.Table;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

@Command(name = "status", description = """
        Show problems, pools and traffic

        Lists the current problems, then each target with its weight and health, then failed connections, circuits, \
        drains, VIPs and packet counts. -v adds the interfaces and their modes.

        If no node is running, it reads the pinned data path instead, which needs root, and notes that on stderr.""")
final class StatusCommand extends PrintingCommand {

    @Mixin
    private final NodeOrPins source = new NodeOrPins();

    record PinnedView(
            String source,
            String pinPath,
            Optional<String> elsewhere,
            @JsonUnwrapped PinnedStatusView status) {}

    @Override
    void run() {
        source.read(services(), this::fromNode, this::fromPins, this::note).run();
    }

    private Runnable fromNode(NodeClient node) {
        if (isJson()) {
            JsonNode json = NodeStatus.json(node);
            return () -> out().println(CliJson.write(json));
        }
        NodeStatus status = NodeStatus.of(node);
        return () -> status.print(out(), verbose);
    }

    private Runnable fromPins(Path pinPath) {
        PinnedStatusView status = services().pinned(pinPath).status();
        PinnedView json = new PinnedView("data-path", pinPath.toString(), status.elsewhere(), status);
        return () -> show(json, () -> printPinned(status, out()));
    }

    private void printPinned(PinnedStatusView status, PrintWriter out) {
        status.obstacles().forEach(problem -> out.println("warning: " + problem));
        if (status.interfaces().isEmpty()) {
            out.println("the data path "
                    + status.elsewhere().orElse("is attached to no interface: start it with 'weir run'"));
        }
        if (status.interfaces().isEmpty() || !status.obstacles().isEmpty()) {
            out.println();
        }
        new Table("LISTENER", "PROTOCOL", "TARGETS")
                .rows(status.listeners(), row -> List.of(row.address(), row.protocol(), shares(row.targets())))
                .printWrapped(out);
        new Table("LISTENER", "SERVER NAME", "TARGETS")
                .rows(
                        status.sniRoutes(),
                        row -> List.of(String.join(",", row.listeners()), row.sniHostname(), shares(row.targets())))
                .printSection(out);
        Table targets = new Table("TARGET", "ACTIVE", "CONNECTIONS", "BYTES TO", "BYTES FROM");
        for (PinnedStatusView.TargetView row : status.targets()) {
            PinnedStatusView.VolumeView volume = row.volume();
            targets.row(row.targetId(), volume.active(), row.opened(), volume.bytesToTarget(), volume.bytesToClient());
        }
        targets.printSection(out);
        new Table("PROXY", "SNI RESULT", "CONNECTIONS")
                .rows(
                        status.hellos(),
                        row -> List.of(String.join(",", row.listeners()), row.outcome(), row.connections()))
                .printSection(out);
        new Table("OTHER PACKETS", "VERDICT", "PACKETS")
                .rows(status.verdicts(), row -> List.of(row.reason(), row.verdict(), row.packets()))
                .printSection(out);
        if (verbose) {
            new Table("INTERFACE", "ATTACHED")
                    .rows(status.interfaces(), row -> List.of(row.name(), row.mode()))
                    .printSection(out);
        }
    }

    private static String shares(Map<String, Double> targets) {
        return targets.entrySet().stream()
                .map(share -> String.format(Locale.ROOT, "%s %.1f%%", share.getKey(), share.getValue()))
                .collect(Collectors.joining(", "));
    }
}
