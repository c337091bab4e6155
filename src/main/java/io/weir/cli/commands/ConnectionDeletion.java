package io.weir.cli.commands;

import io.weir.admin.routes.ConnectionRoutes.CountView;
import io.weir.admin.routes.ConnectionRoutes.EndedView;
import io.weir.cli.CliJson;
import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.ConnectionPrinter;
import io.weir.model.Plural;
import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * {@code weir connections --delete}: shows which connections end, asks, and ends them.
 *
 * @param query the criteria for the connections
 * @param all whether the user wants to end all connections, without criteria
 * @param yes whether the user needs no question
 */
record ConnectionDeletion(CommandServices services, Map<String, Optional<String>> query, boolean all, boolean yes) {

    /** Enough to recognise a wrong choice. */
    private static final int SHOWN = 10;

    ConnectionDeletion {
        boolean chosen = query.values().stream().anyMatch(Optional::isPresent);
        if (chosen == all) {
            throw new CommandFailure(
                    ExitCode.USAGE,
                    chosen
                            ? "--all ends every connection: leave it out, or the options that choose some"
                            : "choose connections, such as with --target, or end every one with --all");
        }
    }

    /** @return the exit code */
    int run(NodeClient node, PrintWriter out, boolean json) {
        long count = ViewReader.read(node.get(NodeClient.path("connections/count", query)), CountView.class)
                .count();
        if (count > 0 && !yes && !isWanted(node, count, out)) {
            out.println("no connection was ended");
            return ExitCode.FAILED;
        }
        long ended = count == 0 && !yes ? 0 : end(node);
        if (json) {
            out.println(CliJson.write(new EndedView(ended)));
        } else {
            out.println(ended > 0 ? "ended " + text(ended) : "no connection matches the options");
        }
        return ExitCode.DONE;
    }

    private boolean isWanted(NodeClient node, long count, PrintWriter out) {
        ConnectionPrinter some = new ConnectionPrinter(out, false);
        ConnectionRows.print(node, query, SHOWN, some);
        if (count > some.printed()) {
            out.println("and " + (count - some.printed()) + " more");
        }
        out.flush();
        String answer = services.ask("End " + text(count) + "? [y/N] ")
                .orElseThrow(() -> new CommandFailure(
                        ExitCode.USAGE,
                        "nothing was ended: " + text(count) + " would end, and without a terminal nobody can be asked;"
                                + " --yes ends them without a question"));
        return answer.strip().matches("(?i)y|yes");
    }

    private long end(NodeClient node) {
        Map<String, Optional<String>> wanted = new LinkedHashMap<>(query);
        wanted.put("all", all ? Optional.of("true") : Optional.empty());
        return ViewReader.read(node.delete(NodeClient.path("connections", wanted)), EndedView.class)
                .ended();
    }

    private static String text(long count) {
        return Plural.of(count, "connection");
    }
}
