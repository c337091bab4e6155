package io.weir.cli.render;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.admin.routes.StatusRoutes.OutageView;
import io.weir.admin.routes.StatusRoutes.StatusView;
import io.weir.admin.routes.StatusRoutes.VipView;
import io.weir.admin.routes.TargetRoutes.PoolsView;
import io.weir.admin.views.ClusterViews.ClusterView;
import io.weir.admin.views.PoolViews.PoolTargetView;
import io.weir.admin.views.PoolViews.PoolView;
import io.weir.admin.views.TargetViews.CircuitView;
import io.weir.admin.views.TargetViews.DrainView;
import io.weir.api.ClusterStatus;
import io.weir.cli.CliJson;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import io.weir.engine.DrainStatus;
import io.weir.model.Outage;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/** The output of {@code weir status} for a running node. */
public record NodeStatus(String url, StatusView node, PoolsView summary, List<DrainView> drains, ClusterView peers) {

    public static NodeStatus of(NodeClient node) {
        Supplier<PoolsView> summary = PoolSummary.request(node);
        Supplier<List<DrainView>> drains = node.getAsync(
                "drains", ViewReader.listOf(DrainView.class, drain -> drain.status() != DrainStatus.State.CANCELLED));
        Supplier<ClusterView> peers = node.getAsync("cluster/status", ClusterView.class);
        StatusView status = node.get("status", StatusView.class);
        return new NodeStatus(node.address().toString(), status, summary.get(), drains.get(), peers.get());
    }

    public static Optional<String> backupNote(NodeClient node) {
        try {
            List<VipView> vips = node.get("status", StatusView.class).vips();
            if (vips.isEmpty() || vips.stream().anyMatch(vip -> vip.role().equals("master"))) {
                return Optional.empty();
            }
            return Optional.of("this node is the backup: the traffic is on the other node, so run this command there");
        } catch (CommandFailure e) {
            if (e.exitCode() == ExitCode.UNREACHABLE) {
                throw e; // the node is unreachable, so give up instead of waiting for another timeout
            }
            return Optional.empty(); // the command's next request will hit the same error and report it
        }
    }

    /**
     * Returns the output of {@code weir status --json}. The admin API's responses are kept as raw JSON, so that fields
     * added by newer Weir versions are not lost.
     */
    public static ObjectNode json(NodeClient client) {
        Supplier<JsonNode> health = client.getAsync("health", CliJson::tree);
        Supplier<TargetRow.RawTraffic> traffic = client.getAsync("traffic", TargetRow.RawTraffic.class);
        Supplier<JsonNode> circuits = client.getAsync("circuits", CliJson::tree);
        ObjectNode node = (ObjectNode) client.get("status");
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        json.put("source", "node").put("url", client.address().url().toString());
        json.set("interfaces", node.remove("interfaces"));
        json.set("targets", TargetRow.json(health.get(), traffic.get()));
        json.set("circuits", circuits.get());
        json.set("drains", client.get("drains"));
        json.putArray("failures").addAll(traffic.get().failures());
        json.set("verdicts", node.remove("verdicts"));
        json.set("hellos", node.has("hellos") ? node.remove("hellos") : json.arrayNode()); // absent in old versions
        json.set("obstacles", node.remove("obstacles"));
        json.set("outages", node.has("outages") ? node.remove("outages") : json.arrayNode());
        json.set("node", node);
        return json;
    }

    public void print(PrintWriter out, boolean verbose) {
        out.println("weir " + node.version() + " at " + url + ", up " + TextFormat.duration(node.uptimeMs()));
        boolean reloadFailed =
                node.outages().stream().map(OutageView::kind).anyMatch(Outage.Kind.RELOAD_FAILED.word()::equals);
        out.println((reloadFailed ? "the previous configuration is " : "the configuration is ")
                + (node.synchronised() ? "applied" : "not fully applied yet"));
        printProblems(out);
        printPools(out);
        printAddresses(out);
        new Table("PROXY", "SNI RESULT", "CONNECTIONS")
                .rows(node.hellos(), row -> List.of(row.proxyName(), row.outcome(), row.connections()))
                .printSection(out);
        new Table("OTHER PACKETS", "VERDICT", "PACKETS")
                .rows(node.verdicts(), row -> List.of(row.reason(), row.verdict(), row.packets()))
                .printSection(out);
        if (verbose) {
            Table interfaces = new Table("INTERFACE", "ATTACHED", "REASON");
            for (var row : node.interfaces()) {
                interfaces.row(row.name(), row.mode().map(TextFormat::label).orElse("no"), row.why());
            }
            interfaces.printSection(out);
        }
    }

    private void printProblems(PrintWriter out) {
        node.lastError().ifPresent(error -> out.println("last error: " + error));
        for (OutageView outage : node.outages()) {
            out.println("problem for " + TextFormat.duration(outage.sinceMs()) + " (" + outage.kind() + "): "
                    + outage.message());
        }
        List<String> printed = node.outages().stream().map(OutageView::message).toList();
        node.obstacles().stream()
                .filter(warning -> !printed.contains(warning))
                .forEach(warning -> out.println("warning: " + warning));
        node.interfaces().stream()
                .filter(row -> !node.attachedInterfaces().contains(row.name()))
                .forEach(row -> out.println("warning: " + row.name() + " is not attached: " + row.why()));
        // Warn whenever this node is alone. It does not matter whether its peers failed or shut down cleanly.
        if (peers.clusterSize() == 1 && peers.status() == ClusterStatus.State.RUNNING) {
            out.println(
                    "warning: no peer is alive, so a failure of this host would end its connections; see 'weir cluster'");
        }
    }

    private void printPools(PrintWriter out) {
        out.println();
        PoolTables tables = new PoolTables(List.of("WEIGHT", "EFFECTIVE", "ACTIVE", "HEALTH", "REASON"));
        for (PoolView pool : summary.pools()) {
            String title = PoolTables.title(pool.proxyName(), pool.source(), pool.sniHostname());
            tables.add(title, pool.targets(), NodeStatus::cells);
        }
        tables.print(out);
        new Table("PROXY", "TARGET", "REASON", "FAILED CONNECTIONS")
                .rows(
                        summary.failures(),
                        row -> List.of(row.proxyName(), row.targetId().orElse("-"), row.failure(), row.connections()))
                .printSection(out);
        if (!summary.failures().isEmpty()) {
            out.println("these are totals since the last reboot or 'weir detach'");
            out.println("'weir connections --failed' lists the latest, and explains each reason");
        }
        Table circuits = new Table("TARGET", "PROXY", "CIRCUIT BREAKER", "SINCE", "REASON");
        for (CircuitView row : summary.circuits()) {
            String since = TextFormat.duration(row.sinceMs());
            circuits.row(row.targetId(), row.proxyName(), TextFormat.label(row.state()), since, row.why());
        }
        circuits.printSection(out);
        if (!drains.isEmpty()) {
            out.println();
            DrainRows.print(drains, out);
        }
    }

    private static Object[] cells(PoolTargetView target) {
        return new Object[] {
            PoolTables.label(target.targetId(), target.name(), target.foundIn()),
            target.originalWeight(),
            target.effectiveWeight(),
            target.active().isPresent() ? target.active().get() : "-",
            target.forced().map(up -> up ? "forced up" : "forced down").orElse(TextFormat.label(target.status())),
            target.reason()
        };
    }

    private void printAddresses(PrintWriter out) {
        new Table("VRRP INSTANCE", "ROLE", "SINCE")
                .rows(node.vips(), row -> List.of(row.instance(), row.role(), TextFormat.duration(row.sinceMs())))
                .printSection(out);
        new Table("VIP", "ANNOUNCED", "REASON")
                .rows(node.announcements(), row -> List.of(row.vip(), row.announced() ? "yes" : "no", row.why()))
                .printSection(out);
        new Table("SOURCE PREFIX", "ANNOUNCED", "REASON")
                .rows(
                        node.sourceAnnouncements(),
                        row -> List.of(row.prefix(), row.announced() ? "yes" : "no", row.why()))
                .printSection(out);
        Table sessions = new Table("BGP SESSION", "NEIGHBOR", "STATE", "ROUTES");
        for (var row : node.bgpSessions()) {
            sessions.row(row.name(), row.neighbor(), row.state(), row.exported().size());
        }
        sessions.printSection(out);
        new Table("SOURCE ADDRESS", "PROXY", "TARGETS", "REASON")
                .rows(
                        node.sources(),
                        row -> List.of(row.address().orElse("-"), row.proxyName(), row.targets(), row.why()))
                .printSection(out);
    }
}
