package io.weir.cli.demo;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** A child process of the demo, which runs a weir command in a network namespace. */
final class DemoProcess implements AutoCloseable {

    private static final String END = "\u0000end";
    /** A generous timeout: even on a busy machine, only a hung process reaches it. */
    private static final int DEADLINE_SECONDS = 120;

    private final String commandLine;
    private final Process process;
    private final BlockingQueue<String> lines = new LinkedBlockingQueue<>();
    private final List<String> output = new ArrayList<>();

    private DemoProcess(String commandLine, Process process) {
        this.commandLine = commandLine;
        this.process = process;
        Thread.ofVirtual().start(this::read);
    }

    static DemoProcess start(String namespace, List<String> arguments) {
        List<String> command = new ArrayList<>(List.of("nsenter", "--net=/run/netns/" + namespace));
        command.addAll(ownCommand());
        command.addAll(arguments);
        try {
            Process process =
                    new ProcessBuilder(command).redirectErrorStream(true).start();
            process.getOutputStream().close();
            return new DemoProcess(String.join(" ", arguments), process);
        } catch (IOException e) {
            throw new DemoFailure("cannot start nsenter: install the package util-linux", e);
        }
    }

    /** This process's command line up to the main class, so that a child gets the same JVM, options and class path. */
    private static List<String> ownCommand() {
        try {
            List<String> words =
                    List.of(Files.readString(Path.of("/proc/self/cmdline")).split("\0"));
            List<String> command = new ArrayList<>(words.subList(0, words.indexOf("io.weir.Main") + 1));
            command.set(0, ProcessHandle.current().info().command().orElse(command.getFirst()));
            return command;
        } catch (IOException e) {
            throw new DemoFailure("cannot read /proc/self/cmdline", e);
        }
    }

    /**
     * Waits for a matching line of output. Throws if the process ends first or the wait times out. The error message
     * includes the process's last output.
     */
    String await(Predicate<String> wanted) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(DEADLINE_SECONDS);
        try {
            while (true) {
                String line = lines.poll(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
                if (line == null || line.equals(END)) {
                    throw new DemoFailure(
                            "'weir " + commandLine + "' " + (line == null ? "timed out" : "ended") + lastOutput());
                }
                output.add(line);
                if (wanted.test(line)) {
                    return line;
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new DemoFailure("interrupted", e);
        }
    }

    List<String> finish() {
        try {
            if (!process.waitFor(DEADLINE_SECONDS, TimeUnit.SECONDS)) {
                throw new DemoFailure("'weir " + commandLine + "' timed out" + lastOutput());
            }
            for (String line = lines.take(); !line.equals(END); line = lines.take()) {
                output.add(line);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new DemoFailure("interrupted", e);
        }
        if (process.exitValue() != 0) {
            throw new DemoFailure("'weir " + commandLine + "' failed" + lastOutput());
        }
        return List.copyOf(output);
    }

    void kill() {
        process.destroyForcibly();
        process.onExit().join();
    }

    boolean isAlive() {
        return process.isAlive();
    }

    long pid() {
        return process.pid();
    }

    /** Stops the process with SIGTERM, and with SIGKILL if it does not react. */
    @Override
    public void close() {
        process.destroy();
        try {
            if (!process.waitFor(5, TimeUnit.SECONDS)) {
                kill();
            }
        } catch (InterruptedException e) {
            kill();
            Thread.currentThread().interrupt();
        }
    }

    private String lastOutput() {
        return output.isEmpty()
                ? ""
                : "; last output: " + String.join(" | ", output.subList(Math.max(0, output.size() - 3), output.size()));
    }

    private void read() {
        try (BufferedReader output = process.inputReader(StandardCharsets.UTF_8)) {
            output.lines().forEach(lines::add);
        } catch (IOException | java.io.UncheckedIOException closed) {
            // The process was killed. The lines that were already read stay in the queue.
        }
        lines.add(END);
    }
}
