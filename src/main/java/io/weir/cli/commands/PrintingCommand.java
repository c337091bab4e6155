package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.Route.Done;
import io.weir.cli.CliJson;
import io.weir.cli.ViewReader;
import io.weir.model.Change;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.Consumer;
import picocli.CommandLine.Option;

abstract class PrintingCommand extends CliCommand {

    @Option(names = "--json", description = "Print JSON")
    private boolean json;

    final boolean isJson() {
        return json;
    }

    final void show(Object value, Runnable printText) {
        if (json) {
            out().println(CliJson.write(value));
        } else {
            printText.run();
        }
    }

    final <T extends Record> void show(JsonNode response, Class<T> view, Consumer<T> printText) {
        show(response, () -> printText.accept(ViewReader.read(response, view)));
    }

    final void showLine(Object value, String line) {
        show(value, () -> out().println(line));
    }

    final void showMessage(JsonNode response) {
        Done result = ViewReader.read(response, Done.class);
        showLine(response, result.message());
        markFailedIf(!result.success());
    }

    final void showChanges(List<Change> changes) {
        show(Map.of("changes", changes), () -> {
            // Print all lines at once, because each println is a system call.
            StringJoiner lines = new StringJoiner(System.lineSeparator()).setEmptyValue("nothing has changed");
            for (Change change : changes) {
                lines.add(change.detailedLine() + (change.needsRestart() ? " (needs a restart)" : ""));
            }
            out().println(lines);
        });
    }
}
