// SPDX-License-Identifier: Apache-2.0
package io.weir.runner;

import io.weir.runner.Event.Kind;
import java.io.File;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Manages the JVM process of a {@link Worker}. The JVM is started on first use. If it exits while running a test class,
 * a new JVM is started for the next class.
 */
final class WorkerProcess {

    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(30);

    /**
     * A command prefix that moves the worker's stdin pipe to file descriptor 3. Otherwise, a process started by a test
     * could inherit the pipe and block while reading from it.
     */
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
        // Tell the worker which class to run. If the worker has died, this fails silently, and we report the exit
        // below.
        new PrintStream(process.getOutputStream(), true, StandardCharsets.UTF_8).println(type.getName());
        try (PrintStream log = new PrintStream(logFile.toFile(), StandardCharsets.UTF_8)) {
            for (String line = readLine(); line != null; line = readLine()) {
                log.println(Event.quote(line));
                Optional<Event> event = Event.find(line);
                if (event.isPresent() && event.get().kind() == Kind.FINISHED) {
                    if (hasPoolThreadInOtherNamespace()) {
                        log.println("the JVM is replaced, because a shared thread is in another network namespace");
                        stop();
                        process = null;
                    }
                    return;
                }
                event.ifPresent(results);
            }
        }
        results.accept(
                new Event(Kind.FAILED, type.getSimpleName() + ": the JVM exited with code " + process.waitFor()));
        process = null;
    }

    /**
     * Whether a carrier of virtual threads, or a thread of the common pool, has inherited a test's network namespace from
     * the thread that created it. Later tests would open some of their sockets in that namespace.
     */
    private boolean hasPoolThreadInOtherNamespace() {
        Path jvm = Path.of("/proc", Long.toString(process.pid()));
        File[] threads = jvm.resolve("task").toFile().listFiles();
        return threads != null
                && Stream.of(threads).anyMatch(thread -> isPoolThreadInOtherNamespace(jvm, thread.toPath()));
    }

    private static boolean isPoolThreadInOtherNamespace(Path jvm, Path thread) {
        try {
            return !Files.isSameFile(jvm.resolve("ns/net"), thread.resolve("ns/net"))
                    && Files.readString(thread.resolve("comm"), StandardCharsets.ISO_8859_1)
                            .startsWith("ForkJoinPool");
        } catch (IOException threadHasExited) {
            return false;
        }
    }

    private void start() throws IOException {
        process = new ProcessBuilder(command).redirectErrorStream(true).start();
        Stream<String> lines = process.inputReader(StandardCharsets.UTF_8).lines();
        BlockingQueue<String> queue = new LinkedBlockingQueue<>();
        Thread.ofPlatform().daemon().start(() -> lines.forEach(queue::add));
        output = queue;
    }

    /**
     * Returns the worker's next output line, or null once the worker has exited. This method does not wait for EOF,
     * because a child process of the worker may keep the pipe open.
     */
    private String readLine() throws InterruptedException {
        while (true) {
            boolean hasExited = !process.isAlive();
            String line = output.poll(500, TimeUnit.MILLISECONDS);
            if (line != null || hasExited) {
                return line;
            }
        }
    }

    /** Stops the worker by closing its input. Kills the worker if its shutdown hooks take too long. */
    void stop() throws IOException, InterruptedException {
        if (process != null) {
            process.getOutputStream().close();
            if (!process.waitFor(EXIT_TIMEOUT)) {
                process.destroyForcibly();
            }
        }
    }
}
