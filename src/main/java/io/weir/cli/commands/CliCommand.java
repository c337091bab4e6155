package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.cli.render.TextFormat;
import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

abstract class CliCommand implements Callable<Integer> {

    @Spec
    CommandSpec spec;

    @Option(
            names = {"-v", "--verbose"},
            description = "Show more detail, including stack traces")
    boolean verbose;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help")
    private boolean help;

    int exitCode = ExitCode.DONE;

    @Override
    public final Integer call() throws InterruptedException {
        run();
        return exitCode;
    }

    abstract void run() throws InterruptedException;

    final void markFailedIf(boolean hasFailed) {
        if (hasFailed) {
            exitCode = ExitCode.FAILED;
        }
    }

    final CommandServices services() {
        return ((WeirCommand) spec.root().userObject()).services;
    }

    final PrintWriter out() {
        return spec.commandLine().getOut();
    }

    final PrintWriter err() {
        return spec.commandLine().getErr();
    }

    final void note(String line) {
        err().println("weir: " + line);
    }

    static <E extends Enum<E>> E parseEnum(String option, String text, E[] choices) {
        List<String> names = Stream.of(choices).map(TextFormat::label).toList();
        String allowed = String.join(", ", names.subList(0, names.size() - 1)) + " or " + names.getLast();
        CommandFailure.refuseIf(!names.contains(text), option + " must be " + allowed + ", not '" + text + "'");
        return choices[names.indexOf(text)];
    }

    final boolean isConfirmed(String question, String noTerminalError) {
        while (true) {
            out().flush();
            String answer = services()
                    .prompt(question + " [y/N] ")
                    .orElseThrow(() -> CommandFailure.usage(noTerminalError))
                    .strip();
            if (answer.matches("(?i)y|yes|n|no|")) {
                return answer.matches("(?i)y|yes");
            }
            out().println("answer y or n");
        }
    }
}
