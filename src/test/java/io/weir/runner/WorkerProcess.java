// SPDX-License-Identifier: Apache-2.0
package io.weir.runner;

import io.weir.runner.Event.Kind;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The JVM of a {@link Worker}. It starts when it gets its first class, and is replaced if it exits during a class. */
final class WorkerProcess {

    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(30);

    /** Moves the worker's input to descriptor 3. A test's child process could otherwise inherit it and block on it. */
    private static final List<String> MOVE_INPUT = List.of("sh", "-c", "exec \"$@\" 3<&0 </dev/null", "sh");

    private final List<String> command;
    private Process process;
    private BlockingQueue<String> output;

    WorkerProcess(List<String> command) {
        this.command = Stream.concat(MOVE_INPUT.stream(), command.stream()).toList();
    }

    /** Runs one class, writes its output to a file, and passes each result to {@code results}. */
    void run(Class<?> type, Path logFile, Consumer<Event> results) throws IOException, InterruptedException {
        if (process == null) {
            start();
        }
        // A PrintStream ignores the write error if the JVM has exited. The loop below then reads the cause.
        new PrintStream(process.getOutputStream(), true, StandardCharsets.UTF_8).println(type.getName());
        try (PrintStream log = new PrintStream(logFile.toFile(), StandardCharsets.UTF_8)) {
            for (String line = readLine(); line != null; line = readLine()) {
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

    private void start() throws IOException {
        process = new ProcessBuilder(command).redirectErrorStream(true).start();
        Stream<String> lines = process.inputReader(StandardCharsets.UTF_8).lines();
        BlockingQueue<String> queue = new LinkedBlockingQueue<>();
        Thread.ofPlatform().daemon().start(() -> lines.forEach(queue::add));
        output = queue;
    }

    /** Returns the next line, or null after the JVM's exit. EOF may never come if a child process holds the pipe. */
    private String readLine() throws InterruptedException {
        while (true) {
            boolean hasExited = !process.isAlive();
            String line = output.poll(500, TimeUnit.MILLISECONDS);
            if (line != null || hasExited) {
                return line;
            }
        }
    }

    /** Closes the worker's input so that it exits. Kills it if its shutdown hooks take too long. */
    void stop() throws IOException, InterruptedException {
        if (process != null) {
            process.getOutputStream().close();
            if (!process.waitFor(EXIT_TIMEOUT)) {
                process.destroyForcibly();
            }
        }
    }
}
