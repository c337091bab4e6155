package io.weir.lab;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** A child process whose output is recorded line by line. */
public final class Program implements AutoCloseable {

    private final String description;
    private final Process process;
    private final List<String> output = new CopyOnWriteArrayList<>();
    private final List<String> errors = new CopyOnWriteArrayList<>();
    private final List<Thread> readers;

    private Program(String description, Process process, boolean recordsOutput) {
        this.description = description;
        this.process = process;
        // Read the pipes on platform threads. A virtual thread blocks its carrier thread while reading a pipe, so a few
        // readers could starve the test servers, which run on virtual threads.
        Thread reader = Thread.ofPlatform().daemon().start(() -> read(process.getErrorStream(), errors));
        this.readers = recordsOutput
                ? List.of(reader, Thread.ofPlatform().daemon().start(() -> read(process.getInputStream(), output)))
                : List.of(reader);
    }

    static Program start(String description, List<String> command) {
        return start(description, command, true);
    }

    static Program of(String description, Process process) {
        return new Program(description, process, true);
    }

    /** Starts a process without recording its stdout. The caller reads the raw output with {@link #rawOutput}. */
    static Program startRaw(String description, List<String> command) {
        return start(description, command, false);
    }

    private static Program start(String description, List<String> command, boolean recordsOutput) {
        try {
            Process process = new ProcessBuilder(command).start();
            process.getOutputStream().close();
            return new Program(description, process, recordsOutput);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The exit status and the output. */
    public record Exit(int status, List<String> output, List<String> errors) {}

    /** Waits for the process to exit. */
    Exit awaitExit() {
        return awaitExit(Await.DEFAULT_TIMEOUT);
    }

    Exit awaitExit(Duration timeout) {
        try {
            if (!process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
                throw new AssertionError(description + " did not end in " + timeout + describeOutput());
            }
            for (Thread reader : readers) {
                reader.join();
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(interrupted);
        }
        return new Exit(process.exitValue(), List.copyOf(output), List.copyOf(errors));
    }

    /** Waits for the process to exit with status 0, and returns its output. */
    List<String> awaitSuccess() {
        Exit exit = awaitExit();
        if (exit.status() != 0) {
            throw new AssertionError(description + " ended with " + exit.status() + describeOutput());
        }
        return exit.output();
    }

    /** Waits for a matching line on stdout or stderr. Fails if the process exits without printing such a line. */
    String awaitLine(Predicate<String> predicate) {
        return awaitLine(predicate, Await.DEFAULT_TIMEOUT);
    }

    String awaitLine(Predicate<String> predicate, Duration timeout) {
        return Await.present(() -> description + " prints the expected line" + describeOutput(), timeout, () -> {
            // Check for exit first, or we could miss the last line of output.
            boolean hasExited = !process.isAlive() && readers.stream().noneMatch(Thread::isAlive);
            var found = java.util.stream.Stream.concat(output.stream(), errors.stream())
                    .filter(predicate)
                    .findFirst();
            if (hasExited && found.isEmpty()) {
                throw new AssertionError(description + " ended with " + process.exitValue() + describeOutput());
            }
            return found;
        });
    }

    InputStream rawOutput() {
        return process.getInputStream();
    }

    public List<String> errors() {
        return List.copyOf(errors);
    }

    public boolean isAlive() {
        return process.isAlive();
    }

    public long pid() {
        return process.pid();
    }

    /** Sends SIGKILL and waits for the process to exit. */
    public void kill() {
        process.destroyForcibly();
        process.onExit().join();
    }

    /** Sends SIGTERM and waits for the process to exit. */
    public Exit stop() {
        process.destroy();
        return awaitExit();
    }

    @Override
    public void close() {
        process.destroy();
        try {
            if (!process.waitFor(5, TimeUnit.SECONDS)) {
                kill();
            }
        } catch (InterruptedException interrupted) {
            kill();
            Thread.currentThread().interrupt();
        }
    }

    private String describeOutput() {
        return "; output: " + output + " " + errors;
    }

    private static void read(InputStream stream, List<String> lines) {
        try (BufferedReader reader = new BufferedReader(new InputStreamReader(stream, StandardCharsets.UTF_8))) {
            reader.lines().forEach(lines::add);
        } catch (IOException | UncheckedIOException closed) {
            // the process was killed, so there is no more output
        }
    }
}
