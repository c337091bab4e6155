// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.admin.routes.RevisionRoutes.RevisionTextView;
import io.weir.cli.CommandFailure;
import io.weir.cli.client.NodeClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.CommandLine.Command;

@Command(name = "edit", description = """
        Edit the configuration of all nodes

        Opens the current revision in the editor named by VISUAL or EDITOR, and applies the result on all nodes or \
        on none.""")
final class EditCommand extends TextCommand {

    @Override
    void run(NodeClient node) {
        String text = marked(node.get("revisions/current", RevisionTextView.class), "");
        try {
            Path file = Files.createTempFile("weir-", ".edn");
            Files.writeString(file, text);
            boolean isDone = false;
            try {
                edit(file);
                isDone = apply(node, file, "weir edit", false);
            } finally {
                if (isDone) {
                    Files.delete(file);
                } else {
                    note("your text is kept in " + file + "; you can pass it to 'weir apply'");
                }
            }
        } catch (IOException failed) {
            throw CommandFailure.failed("cannot edit in a temporary file: " + failed.getMessage(), failed);
        }
    }

    /** Runs the editor through a shell, because $VISUAL or $EDITOR may contain options. */
    private void edit(Path file) throws IOException {
        String editor = services()
                .nonBlank("VISUAL")
                .orElse(services().nonBlank("EDITOR").orElse("editor"));
        ProcessBuilder shell = new ProcessBuilder("sh", "-c", editor + " \"$1\"", "sh", file.toString());
        int code = shell.inheritIO().start().onExit().join().exitValue();
        if (code != 0) {
            throw CommandFailure.failed("nothing has changed, because '" + editor + "' exited with " + code
                    + "; set EDITOR to use another editor");
        }
    }
}
