package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.RevisionRoutes.DifferencesView;
import io.weir.admin.routes.RevisionRoutes.InvitationView;
import io.weir.admin.views.ClusterViews.ClusterNodeView;
import io.weir.admin.views.ClusterViews.ClusterView;
import io.weir.admin.views.ClusterViews.FlowsView;
import io.weir.api.ClusterStatus;
import io.weir.cli.ControlCharacters;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.Table;
import io.weir.cli.render.TextFormat;
import io.weir.model.Change;
import io.weir.model.Plural;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(name = "cluster", description = """
        Show or manage the cluster

        'status' shows this node's membership and replication, and 'nodes' lists all nodes. 'diff' shows how their \
        configurations differ. 'sync' synchronises with all peers and waits for the result. 'invite' prints the \
        command with which a new node joins. 'forget NODE' removes a dead node.

        Exit codes: 0 done; 1 sync did not complete or found no cluster, or diff found differences; 3 no node \
        responds.""")
final class ClusterCommand extends NodeCommand {

    @Parameters(
            index = "0",
            arity = "0..1",
            paramLabel = "ACTION",
            description = "status (default), nodes, sync, diff, invite or forget")
    private String action = "status";

    @Parameters(index = "1", arity = "0..1", paramLabel = "NODE", description = "With forget: the node's name or id")
    private String peer = "";

    @Override
    void run() {
        refuseIf(
                !action.matches("status|nodes|sync|diff|invite|forget"),
                "'weir cluster' takes status, nodes, sync, diff, invite or forget, not '" + action + "'");
        boolean takesNode = action.equals("forget");
        refuseIf(takesNode && peer.isEmpty(), "name the node to forget; 'weir cluster nodes' lists them");
        refuseIf(
                !takesNode && !peer.isEmpty(),
                "'weir cluster " + action + "' takes no argument, but got '" + peer + "'");

        switch (action) {
            case "nodes" -> showNodes();
            case "sync" -> showMessage(node().post("cluster/sync"));
            case "diff" -> showDiff();
            case "invite" -> invite();
            case "forget" -> showMessage(node().delete(NodeClient.path("cluster", "nodes", peer)));
            default -> showStatus();
        }
    }

    private void showStatus() {
        show(node().get("cluster/status"), ClusterView.class, cluster -> {
            print(cluster);
            node().find("cluster/diff").ifPresent(this::printSummary);
        });
    }

    private void print(ClusterView cluster) {
        if (cluster.status() == ClusterStatus.State.DISABLED) {
            out().println("clustering is disabled: set :cluster {:enabled true} under :settings, and restart it");
            return;
        }
        // Fall back to the node's id, because older versions of Weir do not send node names.
        UnaryOperator<String> nameOf = id -> cluster.nodeNames().getOrDefault(id, id);
        String states = cluster.nodes().entrySet().stream()
                .filter(state -> state.getValue() > 0)
                .map(state -> state.getValue() + " " + state.getKey())
                .collect(Collectors.joining(", "));
        out().println(nameOf.apply(cluster.nodeId().orElse("")) + " at "
                + cluster.address().orElse("") + ", " + states + " in the cluster");
        String prefix = cluster.status() == ClusterStatus.State.STOOD_BACK ? "not participating: " : "not joined: ";
        cluster.trouble().ifPresent(problem -> out().println(prefix + problem));
        cluster.behind().ifPresent(reason -> out().println("not ready: " + reason));
        if (cluster.insecure()) {
            out().println("insecure: anyone who can reach the cluster port can join; set :keyring-file");
        }
        List<String> oldPeers =
                cluster.withoutForwardSecrecy().stream().map(nameOf).toList();
        if (!oldPeers.isEmpty()) {
            out().println("no forward secrecy on the links to " + String.join(", ", oldPeers)
                    + "; upgrade them, then set :require-forward-secrecy true");
        }
        connectionTable(cluster.sync(), nameOf).printSection(out());
        Table refused = new Table("REFUSED FROM PEERS", "COUNT");
        cluster.refused().entrySet().stream()
                .filter(reason -> reason.getValue() > 0)
                .forEach(reason -> refused.row(reason.getKey(), reason.getValue()));
        refused.printSection(out());
    }

    private static Table connectionTable(FlowsView sync, UnaryOperator<String> nameOf) {
        Table table = new Table("CONNECTIONS", "COUNT");
        table.row("local, replicating to peers", sync.own());
        table.row("local, unprotected", sync.unprotected());
        sync.shadowsByOwner().forEach((owner, count) -> table.row("replicated from " + nameOf.apply(owner), count));
        table.row("taken over from peers", sync.promoted());
        table.row("replication lag p50 (ms)", String.format(Locale.ROOT, "%.1f", sync.lagP50Ms()));
        table.row("replication lag p99 (ms)", String.format(Locale.ROOT, "%.1f", sync.lagP99Ms()));
        return table;
    }

    private void showNodes() {
        JsonNode nodes = node().get("cluster/nodes");
        Table table = new Table("NODE", "STATE", "SINCE", "ADDRESS", "REPLICAS", "IN SYNC");
        nodes.forEachEntry((id, json) -> {
            ClusterNodeView member = ViewReader.read(json, ClusterNodeView.class);
            String inSync = member.inSync() ? "yes" : "no";
            String name = member.name().isEmpty() ? id : member.name();
            String since = TextFormat.duration(member.sinceMs());
            Object replicas = member.self() ? "-" : member.shadows();
            String sync = member.self() ? "this node" : inSync;
            table.row(name, TextFormat.label(member.state()), since, member.address(), replicas, sync);
        });
        show(nodes, () -> table.print(out()));
    }

    private void showDiff() {
        JsonNode response = node().get("cluster/diff");
        DifferencesView view = ViewReader.read(response, DifferencesView.class);
        show(response, () -> print(view));
        markFailedIf(!differences(view).isEmpty());
    }

    private void printSummary(JsonNode diff) {
        DifferencesView view = ViewReader.read(diff, DifferencesView.class);
        for (String source : differences(view).keySet()) {
            out().println(source + " differs from this node's running configuration: 'weir cluster diff' shows where");
        }
    }

    private void print(DifferencesView view) {
        differences(view).forEach((source, changes) -> {
            out().println("this node -> " + source + ":");
            changes.forEach(change -> out().println("  " + ControlCharacters.replaceInLines(change.detailedLine())));
        });
        for (String peerName : view.unknown()) {
            out().println(peerName + " did not report its configuration: it is busy, or runs an earlier version");
        }
        if (differences(view).isEmpty()) {
            int peers = view.peers().size();
            out().println(
                            peers == 0
                                    ? "no peer responded; this node's configuration matches its file or revision"
                                    : "no difference; compared with " + Plural.of(peers, "peer"));
        }
    }

    private static Map<String, List<Change>> differences(DifferencesView view) {
        Map<String, List<Change>> diffs = new LinkedHashMap<>(view.peers());
        diffs.put("the local file", view.unsaved());
        diffs.values().removeIf(List::isEmpty);
        return diffs;
    }

    private void invite() {
        show(node().post("cluster/invite"), InvitationView.class, invitation -> out().println(invitation.command()));
        note(
                "run this on the new node within ten minutes; it works once, and anyone who has it gets the cluster's key");
        note("if the new node still runs HAProxy, nginx or LVS, add --from FILE with that program's configuration");
    }
}
