package io.weir.cli.render;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.admin.routes.StatusRoutes.OutageView;
import io.weir.admin.routes.StatusRoutes.StatusView;
import io.weir.admin.routes.StatusRoutes.VipView;
import io.weir.admin.routes.TrafficRoutes.FailureView;
import io.weir.admin.views.ClusterViews.ClusterView;
import io.weir.admin.views.TargetViews.CircuitView;
import io.weir.admin.views.TargetViews.DrainView;
import io.weir.admin.views.TargetViews.TargetHealthView;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import io.weir.engine.CircuitStatus;
import io.weir.engine.DrainStatus;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;

/**
 * The output of {@code weir status} for a running node. It keeps the admin API's responses as JSON, so that
 * {@code --json} also prints fields that newer nodes add.
 *
 * @param status the response of {@code GET status}
 * @param targets one {@link TargetRow} per target, as JSON; filled only for JSON output
 * @param rows the parsed targets; filled only for text output
 * @param failures the counts of failed connections; nodes of earlier versions send none
 */
public record NodeStatus(
        String url,
        JsonNode status,
        JsonNode targets,
        List<TargetRow> rows,
        JsonNode circuits,
        JsonNode drains,
        JsonNode failures,
        JsonNode cluster) {

    public static NodeStatus of(NodeClient node, boolean forJson) {
        NodeClient.Pending status = node.getAsync("status");
        NodeClient.Pending health = node.getAsync("health");
        NodeClient.Pending traffic = node.getAsync("traffic");
        NodeClient.Pending circuits = node.getAsync("circuits");
        NodeClient.Pending cluster = node.getAsync("cluster/status");
        JsonNode summary = status.json();
        ArrayNode failures = JsonNodeFactory.instance.arrayNode();
        traffic.forEach("/failures", failures::add);
        return new NodeStatus(
                node.address().url().toString(),
                summary,
                forJson ? TargetRow.json(health.json(), traffic.json()) : MissingNode.getInstance(),
                forJson ? List.of() : TargetRow.read(health, traffic),
                circuits.json(),
                node.get("drains"),
                failures,
                cluster.json());
    }

    /** Returns a note if the node uses VRRP but is not a master, which explains why it has no traffic. */
    public static Optional<String> backupNote(NodeClient node) {
        try {
            List<VipView> vips =
                    ViewReader.read(node.get("status"), StatusView.class).vips();
            return vips.isEmpty() || vips.stream().anyMatch(vip -> vip.role().equals("master"))
                    ? Optional.empty()
                    : Optional.of(
                            "this node is the backup: the traffic is on the other node, so run this command there");
        } catch (CommandFailure failed) {
            if (failed.exitCode() == ExitCode.UNREACHABLE) {
                throw failed; // fail now, to avoid waiting for the same timeout again in the next request
            }
            return Optional.empty(); // the command's next request will hit the same error and report it
        }
    }

    /** Returns the status as JSON. It has the fields of {@link io.weir.cli.StatusView}, plus those of the admin API. */
    public ObjectNode json() {
        ObjectNode node = ((ObjectNode) status).deepCopy();
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        json.put("source", "node").put("url", url);
        json.set("interfaces", node.remove("interfaces"));
        json.set("targets", targets);
        json.set("circuits", circuits);
        json.set("drains", drains);
        json.set("failures", failures);
        json.set("verdicts", node.remove("verdicts"));
        json.set("hellos", node.has("hellos") ? node.remove("hellos") : json.arrayNode()); // older nodes omit it
        json.set("obstacles", node.remove("obstacles"));
        json.set("outages", node.has("outages") ? node.remove("outages") : json.arrayNode());
        json.set("node", node);
        return json;
    }

    /** Prints problems first, then the targets, then details. Attached interfaces are listed only if verbose. */
    public void print(PrintWriter out, boolean verbose) {
        StatusView node = ViewReader.read(status, StatusView.class);
        out.println("weir " + node.version() + " at " + url + ", up " + TextFormat.duration(node.uptimeMs()));
        out.println("the configuration is " + (node.synchronised() ? "applied" : "not fully applied yet"));
        printProblems(node, out);
        printPools(out);
        printAddresses(node, out);
        new Table("TLS HELLOS OF", "OUTCOME", "CONNECTIONS")
                .rows(node.hellos(), row -> List.of(row.proxyName(), row.outcome(), row.connections()))
                .printSection(out);
        new Table("OTHER PACKETS", "VERDICT", "PACKETS")
                .rows(node.verdicts(), row -> List.of(row.reason(), row.verdict(), row.packets()))
                .printSection(out);
        if (verbose) {
            new Table("INTERFACE", "ATTACHED", "WHY")
                    .rows(
                            node.interfaces(),
                            row -> List.of(
                                    row.name(), row.mode().map(TextFormat::word).orElse("no"), row.why()))
                    .printSection(out);
        }
    }

    private void printProblems(StatusView node, PrintWriter out) {
        node.lastError().ifPresent(error -> out.println("last error: " + error));
        for (OutageView outage : node.outages()) {
            out.println("problem for " + TextFormat.duration(outage.sinceMs()) + " (" + outage.kind() + "): "
                    + outage.message());
        }
        List<String> printed = node.outages().stream().map(OutageView::message).toList();
        node.obstacles().stream()
                .filter(obstacle -> !printed.contains(obstacle))
                .forEach(obstacle -> out.println("warning: " + obstacle));
        node.interfaces().stream()
                .filter(row -> !node.attachedInterfaces().contains(row.name()))
                .forEach(row -> out.println("warning: " + row.name() + " is not attached: " + row.why()));
        // Warn if this node has no live peers. If they were all shut down cleanly, no other warning would show that.
        ClusterView peers = ViewReader.read(cluster, ClusterView.class);
        if (peers.clusterSize() == 1 && peers.status().equals("running")) {
            out.println(
                    "warning: no peer is alive, so a failure of this host would end its connections; see 'weir cluster'");
        }
    }

    private void printPools(PrintWriter out) {
        out.println();
        TargetRow.print(rows, out, List.of("WEIGHT", "EFFECTIVE", "ACTIVE", "HEALTH", "WHY"), NodeStatus::cells);
        new Table("FAILED CONNECTIONS OF", "TARGET", "WHY", "CONNECTIONS")
                .rows(
                        ViewReader.list(failures, FailureView.class),
                        row -> List.of(row.proxyName(), row.targetId().orElse("-"), row.failure(), row.connections()))
                .printSection(out);
        if (!failures.isEmpty()) {
            out.println("these are totals since the last reboot or 'weir detach'");
            out.println("'weir connections --failed' lists the latest, and explains each reason");
        }
        List<CircuitView> open = ViewReader.list(circuits, CircuitView.class).stream()
                .filter(circuit -> circuit.state() != CircuitStatus.State.CLOSED)
                .toList();
        new Table("CIRCUIT OF", "PROXY", "STATE", "SINCE", "WHY")
                .rows(
                        open,
                        row -> List.of(
                                row.targetId(),
                                row.proxyName(),
                                TextFormat.word(row.state()),
                                TextFormat.duration(row.sinceMs()),
                                row.why()))
                .printSection(out);
        List<DrainView> drained = ViewReader.list(drains, DrainView.class).stream()
                .filter(drain -> drain.status() != DrainStatus.State.CANCELLED)
                .toList();
        if (!drained.isEmpty()) {
            out.println();
            DrainRows.print(drained, out);
        }
    }

    private static List<?> cells(TargetRow row) {
        TargetHealthView target = row.health();
        return List.of(
                target.originalWeight(),
                target.effectiveWeight(),
                row.volume().map(volume -> String.valueOf(volume.active())).orElse("-"),
                target.forced().map(up -> up ? "forced up" : "forced down").orElse(TextFormat.word(target.status())),
                target.reason());
    }

    private static void printAddresses(StatusView node, PrintWriter out) {
        new Table("VRRP INSTANCE", "ROLE", "SINCE")
                .rows(node.vips(), row -> List.of(row.instance(), row.role(), TextFormat.duration(row.sinceMs())))
                .printSection(out);
        new Table("VIP", "ANNOUNCED", "WHY")
                .rows(node.announcements(), row -> List.of(row.vip(), row.announced() ? "yes" : "no", row.why()))
                .printSection(out);
        new Table("SOURCE PREFIX", "ANNOUNCED", "WHY")
                .rows(
                        node.sourceAnnouncements(),
                        row -> List.of(row.prefix(), row.announced() ? "yes" : "no", row.why()))
                .printSection(out);
        new Table("BGP SESSION", "NEIGHBOUR", "STATE", "ROUTES")
                .rows(
                        node.bgpSessions(),
                        row -> List.of(
                                row.name(),
                                row.neighbor(),
                                row.state(),
                                row.exported().size()))
                .printSection(out);
        new Table("SOURCE ADDRESS", "PROXY", "TARGETS", "WHY")
                .rows(
                        node.sources(),
                        row -> List.of(row.address().orElse("-"), row.proxyName(), row.targets(), row.why()))
                .printSection(out);
    }
}
