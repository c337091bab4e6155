package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.ConnectionRoutes.CountView;
import io.weir.admin.routes.ConnectionRoutes.EndedView;
import io.weir.admin.routes.ConnectionRoutes.FailuresView;
import io.weir.cli.CommandFailure;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import io.weir.cli.client.NodeOrPins;
import io.weir.cli.client.QueryString;
import io.weir.cli.render.ConnectionPrinter;
import io.weir.cli.render.NodeStatus;
import io.weir.model.Plural;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(name = "connections", description = """
        List or end connections

        Lists the connections in the flow table that match all filter options. If no node is running, it reads the \
        pinned flow table instead, which needs root, and notes that on stderr.

        --failed lists the latest failed connections with their reasons.

        --delete ends the matching connections after a confirmation. Their clients get an RST. Drain the target \
        first, or they may reconnect to it.

        Exit codes of --delete: 0 done, or none matches; 1 not confirmed; 2 there is no terminal to confirm on; 3 no \
        node responds.""")
final class ConnectionsCommand extends PrintingCommand {

    private static final int DEFAULT_LIMIT = 1000;

    /** How many connections are previewed before a deletion, so that the user can notice a wrong filter. */
    private static final int PREVIEW_ROWS = 10;

    @Mixin
    private final ConnectionOptions filters = new ConnectionOptions();

    @Option(
            names = "--limit",
            paramLabel = "N",
            description = "The maximum number to list (default: 1000; 100 with --failed)")
    private @Nullable Integer limit;

    @Option(names = "--failed", description = "List failed connections, the newest first")
    private boolean failed;

    @Option(names = "--delete", description = "End the matching connections")
    private boolean delete;

    @Option(names = "--all", description = "With --delete and no filter: end all connections")
    private boolean all;

    @Option(names = "--yes", description = "With --delete: do not ask for confirmation")
    private boolean yes;

    @Mixin
    private final NodeOrPins source = new NodeOrPins();

    @Override
    void run() {
        validateOptions();
        if (failed) {
            listFailed();
        } else if (delete) {
            delete();
        } else {
            list(limit == null ? DEFAULT_LIMIT : limit);
        }
    }

    private void validateOptions() {
        refuseIf(limit != null && limit < 1, "--limit must be at least 1, not " + limit);
        refuseIf(
                failed && (delete || source.hasPinPath()),
                "--failed needs a node, and cannot be combined with --delete or --pin-path");
        refuseIf(!delete && (all || yes), (all ? "--all" : "--yes") + " requires --delete");
        refuseIf(
                delete && limit != null, "--limit and --delete cannot be combined: all matching connections are ended");
        refuseIf(
                delete && source.hasPinPath(),
                "--pin-path and --delete cannot be combined: only a running node can end connections");
    }

    private void delete() {
        QueryString query = filters.query();
        boolean isFiltered = !query.text().isEmpty();
        refuseIf(isFiltered && all, "--all ends every connection: remove either --all or the filter options");
        refuseIf(
                !isFiltered && !all,
                "select connections with a filter such as --target, or end all of them with --all");
        markFailedIf(!callNode("end connections", node -> delete(node, query)));
    }

    /** Returns false if the user does not confirm. */
    private boolean delete(NodeClient node, QueryString query) {
        long count =
                node.get("connections/count" + query.text(), CountView.class).count();
        if (count > 0 && !yes && !confirmDeletion(node, query, count)) {
            out().println("no connection was ended");
            return false;
        }
        String path = "connections" + (all ? "?all=true" : query.text());
        EndedView result = count == 0 && !yes ? new EndedView(0) : ViewReader.read(node.delete(path), EndedView.class);
        String message = "ended " + Plural.of(result.ended(), "connection");
        showLine(result, result.ended() > 0 ? message : "no connection matches the options");
        return true;
    }

    private boolean confirmDeletion(NodeClient node, QueryString query, long count) {
        ConnectionPrinter preview = new ConnectionPrinter(out(), false);
        ConnectionRows.print(node, query, PREVIEW_ROWS, preview);
        if (count > preview.rowCount()) {
            out().println("and " + (count - preview.rowCount()) + " more");
        }
        out().flush();
        String connections = Plural.of(count, "connection");
        String noTerminalError = "nothing was ended: " + connections
                + " would end, but there is no terminal to confirm on; --yes ends them without confirmation";
        Optional<String> answer = services().prompt("End " + connections + "? [y/N] ");
        return answer.orElseThrow(() -> CommandFailure.usage(noTerminalError))
                .strip()
                .matches("(?i)y|yes");
    }

    private <T> T callNode(String purpose, Function<NodeClient, T> request) {
        Function<Path, T> fromPins = _ -> {
            throw CommandFailure.unreachable("only a running node can " + purpose);
        };
        return source.read(services(), request, fromPins, this::note);
    }

    private void listFailed() {
        QueryString query = filters.query().with("limit", limit == null ? null : Math.min(limit, DEFAULT_LIMIT));
        JsonNode response = callNode(
                "list failed connections", node -> noteIfBackup(node).get("connections/failed" + query.text()));
        show(response, FailuresView.class, failures -> ConnectionRows.printFailures(failures, out()));
    }

    private NodeClient noteIfBackup(NodeClient node) {
        NodeStatus.backupNote(node).ifPresent(this::note);
        return node;
    }

    private void list(int limit) {
        QueryString query = filters.query();
        ConnectionPrinter printer = new ConnectionPrinter(out(), isJson());
        long printed = source.read(
                services(),
                node -> print(printer, () -> ConnectionRows.print(noteIfBackup(node), query, limit, printer)),
                path -> print(
                        printer,
                        () -> ConnectionRows.print(
                                services().pinned(path)::connections, filters.pinnedFlowFilter(), limit, printer)),
                this::note);
        if (!isJson() && printed == limit) {
            out().println("showing the first " + limit + "; --limit shows more");
        }
    }

    /** Prints the connections, and returns their number. */
    private static long print(ConnectionPrinter printer, Runnable list) {
        try {
            list.run();
        } catch (CommandFailure e) {
            if (printer.rowCount() == 0) {
                throw e;
            }
            // Throw a generic failure. An "API unreachable" error would make the caller list the connections again from
            // the BPF maps, which would print some rows twice.
            String printed = Plural.of(printer.rowCount(), "connection");
            throw CommandFailure.failed("the list was interrupted after " + printed + ": " + e.getMessage(), e);
        }
        printer.finish();
        return printer.rowCount();
    }
}
