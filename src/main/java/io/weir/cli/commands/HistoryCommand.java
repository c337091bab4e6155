// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.Table;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code weir history}: lists the revisions, or prints one. */
@Command(
        name = "history",
        description = {"List the revisions, or print the text of one.", "", "Example: weir history current > backup.edn"
        })
final class HistoryCommand extends NodeCommand {

    @Parameters(arity = "0..1", paramLabel = "N", description = "The number or id of a revision, or current")
    private @Nullable String revision;

    HistoryCommand(CommandServices services) {
        super(services);
    }

    @Override
    int call(NodeClient node) {
        JsonNode answer = node.get(revision == null ? "revisions" : NodeClient.path("revisions", revision));
        show(
                answer,
                revision == null
                        ? () -> list(answer)
                        : () -> TextCommand.markedWithLists(answer).lines().forEach(out()::println));
        return ExitCode.DONE;
    }

    private void list(JsonNode history) {
        Table table = new Table("REVISION", "STATE", "TIME", "NODE", "AUTHOR", "CHANGE");
        history.path("revisions")
                .forEach(row -> table.row(
                        row.path(row.path("state").asText().matches("lost|aside") ? "id" : "number")
                                .asText(),
                        row.path("state").asText(),
                        Instant.ofEpochSecond(row.path("time-ms").asLong() / 1000)
                                .toString(),
                        row.path("node").asText(),
                        row.path("author").asText(),
                        row.path("note").asText()));
        table.print(out());
        if (history.path("confirm-sec").isNumber()) {
            out().println("the newest takes itself back in "
                    + history.path("confirm-sec").asLong() + " s unless 'weir confirm' follows");
        }
    }
}
