// SPDX-License-Identifier: Apache-2.0
package io.weir.runner;

import io.weir.runner.Event.Kind;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** The JVM of a {@link Worker}. It starts when it gets its first class, and is replaced if it exits during a class. */
final class WorkerProcess {

    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(30);

    private final List<String> command;
    private Process process;

    WorkerProcess(List<String> command) {
        this.command = command;
    }

    /** Runs one class, writes its output to a file, and passes each result to {@code results}. */
    void run(Class<?> type, Path logFile, Consumer<Event> results) throws IOException, InterruptedException {
        if (process == null) {
            process = new ProcessBuilder(command).redirectErrorStream(true).start();
        }
        // A PrintStream ignores the write error if the JVM has exited. The loop below then reads the cause.
        new PrintStream(process.getOutputStream(), true, StandardCharsets.UTF_8).println(type.getName());
        BufferedReader output = process.inputReader(StandardCharsets.UTF_8);
        try (PrintStream log = new PrintStream(logFile.toFile(), StandardCharsets.UTF_8)) {
            for (String line = output.readLine(); line != null; line = output.readLine()) {
                log.println(Event.quote(line));
                Optional<Event> event = Event.find(line);
                if (event.isPresent() && event.get().kind() == Kind.FINISHED) {
                    return;
                }
                event.ifPresent(results);
            }
        }
        results.accept(
                new Event(Kind.FAILED, type.getSimpleName() + ": the JVM exited with code " + process.waitFor()));
        process = null;
    }

    /** Ends the worker's input, and gives the shutdown hooks of the tests time to clean up. */
    void stop() throws IOException, InterruptedException {
        if (process != null) {
            process.getOutputStream().close();
            if (!process.waitFor(EXIT_TIMEOUT)) {
                process.destroyForcibly();
            }
        }
    }
}
