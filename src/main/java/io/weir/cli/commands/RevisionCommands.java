// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.admin.routes.RevisionRoutes.HistoryView;
import io.weir.admin.routes.RevisionRoutes.RevisionTextView;
import io.weir.cli.CommandFailure;
import io.weir.cli.client.NodeClient;
import io.weir.cli.client.QueryString;
import io.weir.cli.render.Table;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that create, confirm, list and restore revisions of the whole configuration. */
final class RevisionCommands {

    private RevisionCommands() {}

    @Command(name = "edit", description = """
            Edit the configuration of all nodes

            Opens the current revision in the editor named by VISUAL or EDITOR, and applies the result on all \
            nodes or on none.""")
    static final class Edit extends ReplaceConfigCommand {

        @Override
        void run() {
            String text = withMarker(node().get("revisions/current", RevisionTextView.class), "");
            try {
                Path file = Files.createTempFile("weir-", ".edn");
                Files.writeString(file, text);
                boolean isDone = false;
                try {
                    edit(file);
                    isDone = apply(file, "weir edit", false);
                } finally {
                    if (isDone) {
                        Files.delete(file);
                    } else {
                        note("your edits are saved in " + file + "; you can pass it to 'weir apply'");
                    }
                }
            } catch (IOException e) {
                throw CommandFailure.failed("cannot edit in a temporary file: " + e.getMessage(), e);
            }
        }

        /** Runs the editor through a shell, because $VISUAL or $EDITOR may contain options. */
        private void edit(Path file) throws IOException {
            String fallback = services().nonBlankEnv("EDITOR").orElse("editor");
            String editor = services().nonBlankEnv("VISUAL").orElse(fallback);
            ProcessBuilder shell = new ProcessBuilder("sh", "-c", editor + " \"$1\"", "sh", file.toString());
            int exitStatus = shell.inheritIO().start().onExit().join().exitValue();
            if (exitStatus != 0) {
                throw CommandFailure.failed("nothing has changed, because '" + editor + "' exited with " + exitStatus
                        + "; set EDITOR to use another editor");
            }
        }
    }

    @Command(name = "apply", description = """
            Apply a configuration file on all nodes

            The file's proxies and shared settings become a new revision, on all nodes or on none.

            Example: weir apply new.edn --confirm 60""")
    static final class Apply extends ReplaceConfigCommand {

        @Parameters(paramLabel = "FILE", description = "The new configuration; -c names the node's own file")
        private Path file = Path.of("");

        @Option(
                names = "--restore",
                description = "Restore a backup made with 'weir history current', replacing all later changes")
        private boolean restore;

        @Override
        void run() {
            apply(file, file.toString(), restore);
        }
    }

    @Command(name = "confirm", description = """
            Keep a revision that was applied with --confirm

            Also clears the alert about revisions that were lost after a cluster split.""")
    static final class Confirm extends NodeCommand {

        @Override
        void run() {
            showResult(node().post("revisions/confirm"));
        }
    }

    @Command(name = "history", description = """
            List the revisions, or print one

            Example: weir history current > backup.edn""")
    static final class History extends NodeCommand {

        @Parameters(arity = "0..1", paramLabel = "N", description = "The number or id of a revision, or current")
        private @Nullable String revision;

        @Override
        void run() {
            if (revision == null) {
                show(node().get("revisions"), HistoryView.class, this::list);
            } else {
                show(node().get(NodeClient.path("revisions", revision)), RevisionTextView.class, this::print);
            }
        }

        private void print(RevisionTextView text) {
            ReplaceConfigCommand.backupText(text).lines().forEach(out()::println);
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

    @Command(name = "rollback", description = """
            Restore an earlier revision on all nodes

            The earlier text becomes a new revision.""")
    static final class Rollback extends NodeCommand {

        @Parameters(
                arity = "0..1",
                paramLabel = "N",
                description = "The revision's number or id (default: the latest one with a different text)")
        private @Nullable String revision;

        @Option(names = "--dry-run", description = "Validate on all nodes and show the changes without applying them")
        private boolean dryRun;

        @Override
        void run() {
            QueryString query = QueryString.of("to", revision).with("dry-run", dryRun);
            showResult(node().post("revisions/rollback" + query.text()));
        }
    }
}
