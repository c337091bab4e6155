package io.weir.cli.demo;

import io.weir.model.Interrupts;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/** A child process of the demo, which runs a weir command in a network namespace. */
final class DemoProcess implements AutoCloseable {

    private static final String END = "\u0000end";
    /** A generous timeout: even on a busy machine, only a hung process reaches it. */
    private static final int DEADLINE_SECONDS = 120;

    private static final int POLL_MS = 20;

    private final String commandLine;
    private final Process process;
    private final BlockingQueue<String> lines = new LinkedBlockingQueue<>();
    private final List<String> output = new ArrayList<>();
    private boolean hasEnded;

    DemoProcess(String namespace, List<String> arguments) {
        List<String> command = new ArrayList<>(List.of("nsenter", "--net=/run/netns/" + namespace));
        command.addAll(ownCommand());
        command.addAll(arguments);
        try {
            process = new ProcessBuilder(command).redirectErrorStream(true).start();
        } catch (IOException e) {
            throw new DemoFailure("cannot start nsenter: install the package util-linux", e);
        }
        commandLine = String.join(" ", arguments);
        Thread.ofVirtual().start(this::read);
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

    String await(Predicate<String> wanted) {
        int seen = output.size();
        awaitCondition(() -> output.size() > seen && wanted.test(output.getLast()));
        return output.getLast();
    }

    void awaitCondition(BooleanSupplier condition) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(DEADLINE_SECONDS);
        while (!condition.getAsBoolean()) {
            if (hasEnded || System.nanoTime() - deadline > 0) {
                throw failure(hasEnded ? "ended" : "timed out");
            }
            if (!Interrupts.await(this::pollOutput)) {
                throw new DemoFailure("interrupted");
            }
        }
    }

    private void pollOutput() throws InterruptedException {
        String line = lines.poll(POLL_MS, TimeUnit.MILLISECONDS);
        if (END.equals(line)) {
            hasEnded = true;
        } else if (line != null) {
            output.add(line);
        }
    }

    List<String> finish() {
        try {
            process.getOutputStream().close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        awaitCondition(() -> hasEnded);
        if (process.exitValue() != 0) {
            throw failure("failed");
        }
        return List.copyOf(output);
    }

    void kill() {
        process.destroyForcibly().onExit().join();
    }

    long pid() {
        return process.pid();
    }

    @Override
    public void close() {
        process.destroy();
        Interrupts.await(() -> process.waitFor(5, TimeUnit.SECONDS));
        kill();
    }

    private DemoFailure failure(String outcome) {
        String last = String.join(" | ", output.subList(Math.max(0, output.size() - 3), output.size()));
        return new DemoFailure(
                "'weir " + commandLine + "' " + outcome + (output.isEmpty() ? "" : "; last output: " + last));
    }

    private void read() {
        try (BufferedReader output = process.inputReader(StandardCharsets.UTF_8)) {
            output.lines().forEach(lines::add);
        } catch (IOException | UncheckedIOException closed) {
            // The process was killed. The lines that were already read stay in the queue.
        }
        process.onExit().join();
        lines.add(END);
    }
}
