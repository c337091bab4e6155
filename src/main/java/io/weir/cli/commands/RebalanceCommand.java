// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.Rebalances;
import io.weir.admin.Rebalances.RebalanceStatus;
import io.weir.admin.Rebalances.RebalanceView;
import io.weir.cli.CommandFailure;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.Table;
import io.weir.model.Plural;
import java.io.PrintWriter;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "rebalance", description = """
        Move long-lived connections to underloaded targets

        Resets the surplus TCP connections of a proxy's overloaded targets, longest idle first. Meanwhile, new \
        connections go to the underloaded targets. Use it after adding a server, if the clients reconnect by \
        themselves. It shows its plan and asks for confirmation. Ctrl-C stops it.

        Exit codes: 0 the connections are balanced, or --dry-run; 1 refused, not confirmed, stopped by the node, or \
        the shares were not reached; 2 there is no terminal to confirm on; 3 no node responds; 130 Ctrl-C.

        Example: weir rebalance db --rate 10""")
final class RebalanceCommand extends NodeCommand {

    private static final int PROGRESS_LINES = 5;

    @Parameters(paramLabel = "PROXY", description = "The proxy's name")
    private String proxy = "";

    @Option(names = "--dry-run", description = "Only show the plan")
    private boolean dryRun;

    @Option(names = "--yes", description = "Do not ask for confirmation")
    private boolean yes;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description = "Resets per second (default: " + Rebalances.DEFAULT_RATE + ")")
    private int rate = Rebalances.DEFAULT_RATE;

    private long linesPrinted;
    private volatile int resets;

    @Override
    void run() {
        CommandFailure.requireRange("--rate", rate, 1, Rebalances.MAX_RATE);

        String path = NodeClient.path("proxies", proxy, "rebalance");
        JsonNode response = node().get(path);
        RebalanceView plan = ViewReader.read(response, RebalanceView.class);
        if (dryRun || plan.planned() == 0) {
            show(response, () -> printPlan(plan, out()));
            return;
        }
        // With --json, print the plan to stderr, so that stdout contains only JSON.
        printPlan(plan, isJson() ? err() : out());
        String connections = Plural.of(plan.planned(), "connection");
        String noTerminalError = "nothing was reset: there is no terminal to confirm on; --yes resets up to "
                + connections + " without confirmation";
        if (!yes && !isConfirmed("Reset up to " + connections + ", " + rate + " per second?", noTerminalError)) {
            throw CommandFailure.failed("no connection was reset");
        }
        if (!streamProgress(path + "?rate=" + rate + "&max-resets=" + plan.planned())) {
            throw CommandFailure.failed(
                    "the connection to the node was lost, so the resets have stopped; if the node crashed, start it"
                            + " to restore normal balancing; --dry-run shows what is left");
        }
    }

    /** Prints the progress. After Ctrl-C, the node's final count of resets may be a little higher. */
    private boolean streamProgress(String request) {
        Thread shutdownHook = Thread.ofPlatform().unstarted(() -> {
            err().println("interrupted after at least " + Plural.of(resets, "reset")
                    + "; the node's log has the final number");
            err().flush();
        });
        Runtime.getRuntime().addShutdownHook(shutdownHook);
        try {
            return node().stream(request, this::printEvent);
        } finally {
            try {
                Runtime.getRuntime().removeShutdownHook(shutdownHook);
            } catch (IllegalStateException exiting) {
                // The JVM is shutting down, so the shutdown hook is already running and cannot be removed.
            }
        }
    }

    /** Prints progress; returns false when finished. */
    private boolean printEvent(JsonNode event) {
        RebalanceView view = ViewReader.read(event, RebalanceView.class);
        resets = view.reset();
        if (view.status() != RebalanceStatus.RUNNING) {
            show(event, () -> {
                printTargets(view, "RESET", out());
                out().println(view.message());
            });
            markFailedIf(view.status() != RebalanceStatus.BALANCED);
            return false;
        }
        // Print PROGRESS_LINES evenly spaced progress reports, and one more when all resets are done.
        long linesDue = view.clients().isEmpty() && view.reset() == view.planned()
                ? PROGRESS_LINES + 1
                : (long) PROGRESS_LINES * view.reset() / Math.max(1, view.planned());
        if (linesDue > linesPrinted && !isJson()) {
            linesPrinted = linesDue;
            out().println(view.message());
            out().flush();
        }
        return true;
    }

    private void printPlan(RebalanceView plan, PrintWriter writer) {
        printTargets(plan, "TO RESET", writer);
        plan.notes().forEach(note -> writer.println("note: " + note));
        if (dryRun || plan.planned() == 0) {
            writer.println(plan.message());
        }
        writer.flush();
    }

    private static void printTargets(RebalanceView view, String lastColumn, PrintWriter writer) {
        boolean isPlan = view.status() == RebalanceStatus.PLANNED;
        Table table = new Table("GROUP", "TARGET", "OPEN", "SHARE", lastColumn);
        for (var row : view.targets()) {
            table.row(
                    row.group(), row.targetId(), row.connections(), row.share(), isPlan ? row.planned() : row.reset());
        }
        table.print(writer);
    }
}
