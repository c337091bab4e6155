package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.DifferencesPage;
import io.weir.cli.render.NodeStatus;
import io.weir.cli.render.Table;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code weir cluster}: shows the node's cluster, or synchronises the node with its peers. */
@Command(
        name = "cluster",
        description = {
            "Show how the node stands among its peers (status), all nodes of the cluster (nodes), or where they serve"
                    + " something else (diff). Have it exchange facts with all of them now and wait until connections and facts"
                    + " agree (sync). Print the command with which a new node joins (invite). Remove a dead node (forget NODE).",
            "",
            "Exit codes: 0 done; 1 sync ended before all agreed, or found no cluster, or diff found differences; 3 no node answers."
        })
final class ClusterCommand extends NodeCommand {

    private static final List<String> ACTIONS = List.of("status", "nodes", "sync", "diff", "invite", "forget");

    @Parameters(
            index = "0",
            arity = "0..1",
            paramLabel = "WHAT",
            description = "status (default), nodes, sync, diff, invite or forget")
    private String what = ACTIONS.getFirst();

    @Parameters(index = "1", arity = "0..1", paramLabel = "NODE", description = "For forget: its name or id")
    private String peer = "";

    ClusterCommand(CommandServices services) {
        super(services);
    }

    @Override
    void validateOptions() {
        if (!ACTIONS.contains(what)) {
            throw misuse("'weir cluster' takes status, nodes, sync, diff, invite or forget, not '" + what + "'");
        }
        if (what.equals("forget") == peer.isEmpty()) {
            throw misuse(
                    peer.isEmpty()
                            ? "name the node to forget; 'weir cluster nodes' lists them"
                            : "'weir cluster " + what + "' takes no argument, but got '" + peer + "'");
        }
    }

    @Override
    int call(NodeClient node) {
        return switch (what) {
            case "nodes" -> nodes(node);
            case "sync" -> sync(node);
            case "diff" -> diff(node);
            case "invite" -> invite(node);
            case "forget" -> forget(node);
            default -> status(node);
        };
    }

    private int status(NodeClient node) {
        JsonNode status = node.get("cluster/status");
        show(status, () -> {
            print(status);
            node.find("cluster/diff")
                    .map(DifferencesPage::new)
                    .ifPresent(page -> page.summary().forEach(out()::println));
        });
        return ExitCode.DONE;
    }

    private void print(JsonNode status) {
        if (status.path("status").asText().equals("disabled")) {
            out().println("the node has no cluster: write :cluster {:enabled true} under :settings, and restart it");
            return;
        }
        out().println(name(status, status.path("node-id").asText()) + " at "
                + status.path("address").asText() + ", " + counted(status.path("nodes")) + " in the cluster");
        if (status.path("trouble").isTextual()) {
            String what = status.path("status").asText().equals("stood-back") ? "it takes no part: " : "alone: ";
            out().println(what + status.path("trouble").asText());
        }
        if (status.path("behind").isTextual()) {
            out().println("not ready: " + status.path("behind").asText());
        }
        if (status.path("insecure").asBoolean()) {
            out().println("insecure: whoever reaches the port can join; write a :keyring-file");
        }
        printOldPeers(status);
        out().println();
        flows(status).print(out());
        Table refused = new Table("REFUSED OF PEERS", "COUNT");
        boolean any = false;
        for (Map.Entry<String, JsonNode> reason : status.path("refused").properties()) {
            if (reason.getValue().asLong() > 0) {
                any = true;
                refused.row(reason.getKey(), reason.getValue().asLong());
            }
        }
        if (any) {
            out().println();
            refused.print(out());
        }
    }

    /** A node of an earlier version tells no names. */
    private static String name(JsonNode status, String id) {
        return status.path("node-names").path(id).asText(id);
    }

    private void printOldPeers(JsonNode status) {
        List<String> peers = status.path("without-forward-secrecy")
                .valueStream()
                .map(id -> name(status, id.asText()))
                .toList();
        if (!peers.isEmpty()) {
            out().println("links without forward secrecy: to " + String.join(", ", peers)
                    + "; upgrade them, then write :require-forward-secrecy true");
        }
    }

    /** The number of nodes in each state, as in "2 alive, 1 dead". */
    private static String counted(JsonNode nodes) {
        List<String> parts = new ArrayList<>();
        nodes.properties().forEach(state -> {
            if (state.getValue().asInt() > 0) {
                parts.add(state.getValue().asInt() + " " + state.getKey());
            }
        });
        return String.join(", ", parts);
    }

    private static Table flows(JsonNode status) {
        JsonNode sync = status.path("sync");
        Table table = new Table("CONNECTIONS", "COUNT");
        table.row("own, told to peers", sync.path("own").asLong());
        table.row("own, unprotected", sync.path("unprotected").asLong());
        sync.path("shadows-by-owner")
                .properties()
                .forEach(owner -> table.row(
                        "of " + name(status, owner.getKey()) + ", held ready",
                        owner.getValue().asLong()));
        table.row("taken over", sync.path("promoted").asLong());
        table.row("lag p50, ms", milliseconds(sync.path("lag-p50-ms")));
        table.row("lag p99, ms", milliseconds(sync.path("lag-p99-ms")));
        return table;
    }

    private static String milliseconds(JsonNode time) {
        return String.format(java.util.Locale.ROOT, "%.1f", time.asDouble());
    }

    private int nodes(NodeClient node) {
        JsonNode nodes = node.get("cluster/nodes");
        show(nodes, () -> {
            Table table = new Table("NODE", "STATE", "SINCE", "ADDRESS", "SHADOWS", "IN SYNC");
            nodes.properties().forEach(entry -> {
                JsonNode one = entry.getValue();
                boolean isSelf = one.path("self").asBoolean();
                table.row(
                        one.path("name").asText(entry.getKey()),
                        one.path("state").asText(),
                        NodeStatus.since(one.path("since-ms")),
                        one.path("address").asText(),
                        isSelf ? "-" : one.path("shadows").asText(),
                        isSelf ? "this node" : one.path("in-sync").asBoolean() ? "yes" : "no");
            });
            table.print(out());
        });
        return ExitCode.DONE;
    }

    private int diff(NodeClient node) {
        JsonNode answer = node.get("cluster/diff");
        DifferencesPage page = new DifferencesPage(answer);
        show(answer, () -> page.print(out()));
        return page.summary().isEmpty() ? ExitCode.DONE : ExitCode.FAILED;
    }

    private int invite(NodeClient node) {
        JsonNode answer = node.post("cluster/invite");
        show(answer, () -> out().println(answer.path("command").asText()));
        note("run this on the new node within ten minutes; it works once, and whoever has it gets the cluster's key");
        return ExitCode.DONE;
    }

    private int forget(NodeClient node) {
        JsonNode done = node.delete(NodeClient.path("cluster", "nodes", peer));
        show(done, () -> out().println(done.path("message").asText()));
        return ExitCode.DONE;
    }

    private int sync(NodeClient node) {
        JsonNode done = node.post("cluster/sync");
        show(done, () -> out().println(done.path("message").asText()));
        return done.path("success").asBoolean() ? ExitCode.DONE : ExitCode.FAILED;
    }
}
