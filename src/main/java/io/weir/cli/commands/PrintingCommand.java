package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.CliJson;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** A command that prints its result as text or as JSON. */
abstract class PrintingCommand implements Callable<Integer> {

    @Option(names = "--json", description = "As JSON")
    private boolean json;

    @Mixin
    private final CommonOptions common = new CommonOptions();

    @Spec
    private CommandSpec spec;

    final boolean isJson() {
        return json;
    }

    final PrintWriter out() {
        return spec.commandLine().getOut();
    }

    /** Prints a note to stderr, beside the result. */
    final void note(String line) {
        spec.commandLine().getErr().println("weir: " + line);
    }

    /** Prints the JSON, or runs the code that prints the text. */
    final void show(JsonNode view, Runnable page) {
        if (json) {
            out().println(CliJson.write(view));
        } else {
            page.run();
        }
    }
}
