package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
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

    final void markFailedIf(boolean isNegative) {
        if (isNegative) {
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

    final boolean isConfirmed(String question, String withoutTerminal) {
        while (true) {
            out().flush();
            String answer = services()
                    .ask(question + " [y/N] ")
                    .orElseThrow(() -> CommandFailure.usage(withoutTerminal))
                    .strip();
            if (answer.matches("(?i)y|yes|n|no|")) {
                return answer.matches("(?i)y|yes");
            }
            out().println("answer y or n");
        }
    }
}
