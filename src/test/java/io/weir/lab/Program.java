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

    private final String what;
    private final Process process;
    private final List<String> output = new CopyOnWriteArrayList<>();
    private final List<String> errors = new CopyOnWriteArrayList<>();
    private final List<Thread> readers;

    private Program(String what, Process process, boolean keepsOutput) {
        this.what = what;
        this.process = process;
        // Read the pipes on platform threads. A virtual thread blocks its carrier thread while reading a pipe, so a few
        // readers could starve the test servers, which run on virtual threads.
        Thread reader = Thread.ofPlatform().daemon().start(() -> read(process.getErrorStream(), errors));
        this.readers = keepsOutput
                ? List.of(reader, Thread.ofPlatform().daemon().start(() -> read(process.getInputStream(), output)))
                : List.of(reader);
    }

    static Program start(String what, List<String> words) {
        return start(what, words, true);
    }

    static Program of(String what, Process process) {
        return new Program(what, process, true);
    }

    /** Starts a process without recording its stdout. The caller reads the raw output with {@link #bytes}. */
    static Program startForBytes(String what, List<String> words) {
        return start(what, words, false);
    }

    private static Program start(String what, List<String> words, boolean keepsOutput) {
        try {
            Process process = new ProcessBuilder(words).start();
            process.getOutputStream().close();
            return new Program(what, process, keepsOutput);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** The exit status and the output. */
    public record End(int status, List<String> output, List<String> errors) {}

    /** Waits for the process to exit. */
    End end() {
        return end(Await.LONG);
    }

    End end(Duration timeout) {
        try {
            if (!process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
                throw new AssertionError(what + " did not end in " + timeout + describeOutput());
            }
            for (Thread reader : readers) {
                reader.join();
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(interrupted);
        }
        return new End(process.exitValue(), List.copyOf(output), List.copyOf(errors));
    }

    /** Waits for the process to exit with status 0, and returns its output. */
    List<String> finish() {
        End end = end();
        if (end.status() != 0) {
            throw new AssertionError(what + " ended with " + end.status() + describeOutput());
        }
        return end.output();
    }

    /** Waits for a matching line on stdout or stderr. Fails if the process exits without printing such a line. */
    String await(Predicate<String> wanted) {
        return await(wanted, Await.LONG);
    }

    String await(Predicate<String> wanted, Duration timeout) {
        return Await.present(() -> what + " prints the expected line" + describeOutput(), timeout, () -> {
            // Check for the exit before searching the output. Otherwise the last line could arrive between the search
            // and the check, and would be missed.
            boolean hasEnded = !process.isAlive() && readers.stream().noneMatch(Thread::isAlive);
            var found = java.util.stream.Stream.concat(output.stream(), errors.stream())
                    .filter(wanted)
                    .findFirst();
            if (hasEnded && found.isEmpty()) {
                throw new AssertionError(what + " ended with " + process.exitValue() + describeOutput());
            }
            return found;
        });
    }

    InputStream bytes() {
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
    public End stop() {
        process.destroy();
        return end();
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
