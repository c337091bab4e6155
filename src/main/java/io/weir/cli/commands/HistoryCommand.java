// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.RevisionRoutes.HistoryView;
import io.weir.admin.routes.RevisionRoutes.RevisionTextView;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.Table;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(name = "history", description = """
        List the revisions, or print one

        Example: weir history current > backup.edn""")
final class HistoryCommand extends NodeCommand {

    @Parameters(arity = "0..1", paramLabel = "N", description = "The number or id of a revision, or current")
    private @Nullable String revision;

    @Override
    void run(NodeClient node) {
        if (revision == null) {
            show(node.get("revisions"), HistoryView.class, this::list);
        } else {
            JsonNode response = node.get(NodeClient.path("revisions", revision));
            show(
                    response,
                    RevisionTextView.class,
                    text -> TextCommand.markedWithLists(text).lines().forEach(out()::println));
        }
    }

    private void list(HistoryView history) {
        Table table = new Table("REVISION", "STATE", "TIME", "NODE", "AUTHOR", "CHANGE");
        for (var row : history.revisions()) {
            Object name = row.state().matches("lost|aside") ? row.id() : row.number();
            Instant time = Instant.ofEpochSecond(row.timeMs() / 1000);
            table.row(name, row.state(), time, row.node(), row.author(), row.note());
        }
        table.print(out());
        history.confirmSec()
                .ifPresent(seconds -> out().println("the newest revision is rolled back in " + seconds
                        + " s unless you run 'weir confirm'"));
    }
}
