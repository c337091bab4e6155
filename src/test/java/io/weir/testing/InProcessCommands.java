// SPDX-License-Identifier: Apache-2.0
package io.weir.testing;

import io.weir.cli.PinnedNode;
import io.weir.cli.commands.Cli;
import io.weir.cli.local.LocalServices;
import io.weir.linux.NetworkNamespace;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.function.Function;

/** Runs weir commands in the test's own process, to avoid the cost of starting another JVM. */
public final class InProcessCommands {

    private InProcessCommands() {}

    /** The exit status of a command line, and what it wrote to stdout and stderr. */
    public record Result(int status, String output, String errors) {}

    /**
     * Runs a weir command inside this JVM, in the given network namespace. Do not use this method if the command needs
     * signals, a terminal, its own environment or another user. Those cases need a separate process, as do tests that
     * read the command's log.
     */
    public static Result commandLine(Path namespace, String... arguments) {
        StringWriter output = new StringWriter();
        StringWriter errors = new StringWriter();
        Cli cli = new Cli(new LocalServices(), new PrintWriter(output), new PrintWriter(errors));
        int status = inNamespace(namespace, () -> {
            new CommandConnections().trackCurrentThread();
            return cli.run(arguments);
        });
        return new Result(status, output.toString(), errors.toString());
    }

    /** Like {@link #commandLine}, but runs the command on a new thread. The returned Process has no process ID. */
    public static Process start(Path namespace, String... arguments) {
        return new CommandThread(namespace, arguments);
    }

    /** Enters a network namespace, and calls {@code command} on the data path that is pinned under {@code pins}. */
    public static <T> T run(Path namespace, Path pins, Function<PinnedNode, T> command) {
        return inNamespace(namespace, () -> command.apply(new LocalServices().pinned(pins)));
    }

    private static <T> T inNamespace(Path namespace, Callable<T> task) {
        try {
            return NetworkNamespace.run(namespace, task);
        } catch (RuntimeException e) {
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }
}
