package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.ConnectionRoutes.FailuresView;
import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.cli.client.NodeClient;
import io.weir.cli.client.NodeOrPins;
import io.weir.cli.render.BackupNote;
import io.weir.cli.render.ConnectionPrinter;
import io.weir.cli.render.FailureRows;
import io.weir.model.Plural;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code weir connections}: lists or ends the connections in the flow table. */
@Command(
        name = "connections",
        description = {
            "Show the connections in the flow table, those that agree with all of the options.",
            "",
            "When no node runs here, the pinned flow table is read instead, which needs root and says so on stderr.",
            "",
            "With --failed, show the latest that did not come about, and why.",
            "",
            "With --delete, end them. Their clients get an RST and connect anew. Drain the target first, or they may get"
                    + " it again. It says first how many and which, and asks.",
            "",
            "Exit codes of --delete: 0 done, or none agrees; 1 the answer was no; 2 nobody could be asked; 3 no node"
                    + " answers."
        })
final class ConnectionsCommand extends PrintingCommand {

    private static final int DEFAULT_LIMIT = 1000;

    private final CommandServices services;

    @Mixin
    private final ConnectionOptions wanted = new ConnectionOptions();

    @Option(
            names = "--limit",
            paramLabel = "N",
            description = "Show at most so many (default: 1000; with --failed 100)")
    private @Nullable Integer limit;

    @Option(names = "--failed", description = "Show those that failed, the newest first")
    private boolean failed;

    @Option(names = "--delete", description = "End these connections")
    private boolean delete;

    @Option(names = "--all", description = "With --delete and no other option to choose: end all connections")
    private boolean all;

    @Option(names = "--yes", description = "With --delete: do not ask")
    private boolean yes;

    @Mixin
    private final NodeOrPins source = new NodeOrPins();

    ConnectionsCommand(CommandServices services) {
        this.services = services;
    }

    @Override
    public Integer call() {
        validateOptions();
        if (failed) {
            return listFailed();
        }
        return delete ? end() : list(limit == null ? DEFAULT_LIMIT : limit);
    }

    private void validateOptions() {
        if (limit != null && limit < 1) {
            throw new CommandFailure(ExitCode.USAGE, "--limit is 1 or more, not " + limit);
        }
        if (failed && (delete || source.given().contains("--pin-path"))) {
            throw new CommandFailure(
                    ExitCode.USAGE, "--failed asks a node, and goes neither with --delete nor with --pin-path");
        }
        if (!delete && (all || yes)) {
            throw new CommandFailure(ExitCode.USAGE, (all ? "--all" : "--yes") + " goes with --delete");
        }
        if (delete && limit != null) {
            throw new CommandFailure(
                    ExitCode.USAGE, "--limit and --delete cannot go together: all connections that agree are ended");
        }
        if (delete && source.given().contains("--pin-path")) {
            throw new CommandFailure(
                    ExitCode.USAGE, "--pin-path and --delete cannot go together: only a node ends connections");
        }
    }

    private int end() {
        ConnectionDeletion end = new ConnectionDeletion(services, wanted.query(), all, yes);
        return source.read(
                services,
                node -> end.run(node, out(), isJson()),
                path -> {
                    throw new CommandFailure(ExitCode.UNREACHABLE, "only a node ends connections");
                },
                this::note);
    }

    private int listFailed() {
        Map<String, Optional<String>> query = wanted.query();
        query.put("limit", Optional.ofNullable(limit).map(most -> String.valueOf(Math.min(most, DEFAULT_LIMIT))));
        JsonNode answer = source.read(
                services,
                node -> noted(node).get(NodeClient.path("connections/failed", query)),
                _ -> {
                    throw new CommandFailure(ExitCode.UNREACHABLE, "only a node knows failed connections");
                },
                this::note);
        show(answer, FailuresView.class, failures -> FailureRows.print(failures, out()));
        return ExitCode.DONE;
    }

    private NodeClient noted(NodeClient node) {
        BackupNote.of(node).ifPresent(this::note);
        return node;
    }

    private int list(int limit) {
        var query = wanted.query();
        ConnectionPrinter printer = new ConnectionPrinter(out(), isJson());
        long printed = source.read(
                services,
                node -> print(printer, () -> ConnectionRows.print(noted(node), query, limit, printer)),
                path -> print(
                        printer,
                        () -> ConnectionRows.print(
                                visitor -> services.connections(path, visitor), wanted.ofPinned(), limit, printer)),
                this::note);
        if (!isJson() && printed == limit) {
            out().println("the first " + limit + "; --limit shows more");
        }
        return ExitCode.DONE;
    }

    /** A list that breaks off fails for good: the pins would start it again, and repeat connections. */
    private static long print(ConnectionPrinter printer, Runnable list) {
        try {
            list.run();
        } catch (CommandFailure broken) {
            if (printer.printed() == 0) {
                throw broken;
            }
            throw new CommandFailure(
                    ExitCode.FAILED,
                    "the list broke off after " + Plural.of(printer.printed(), "connection") + ": "
                            + broken.getMessage(),
                    broken);
        }
        printer.finish();
        return printer.printed();
    }
}
