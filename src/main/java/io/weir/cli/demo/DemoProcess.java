package io.weir.cli.demo;

import io.weir.cli.CommandFailure;
import io.weir.model.Interrupts;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** A child process of the demo, which runs a weir command in a network namespace. */
final class DemoProcess {

    /** A generous timeout: even on a busy machine, only a hung process reaches it. */
    private static final int TIMEOUT_SECONDS = 120;

    private static final int POLL_MS = 20;

    private final String commandLine;
    private final Process process;
    private final Thread reader;
    private final List<String> output = new CopyOnWriteArrayList<>();

    DemoProcess(String namespace, List<String> arguments) {
        List<String> command = new ArrayList<>(List.of("nsenter", "--net=/run/netns/" + namespace));
        command.addAll(jvmCommand());
        command.addAll(arguments);
        try {
            process = new ProcessBuilder(command).redirectErrorStream(true).start();
        } catch (IOException e) {
            throw CommandFailure.failed("cannot start nsenter: install the package util-linux", e);
        }
        commandLine = String.join(" ", arguments);
        reader = Thread.ofVirtual().start(this::readOutput);
    }

    /** This process's command line up to the main class, so that a child gets the same JVM, options and class path. */
    private static List<String> jvmCommand() {
        try {
            List<String> args =
                    List.of(Files.readString(Path.of("/proc/self/cmdline")).split("\0"));
            List<String> command = new ArrayList<>(args.subList(0, args.indexOf("io.weir.Main") + 1));
            command.set(0, ProcessHandle.current().info().command().orElse(command.getFirst()));
            return command;
        } catch (IOException e) {
            throw CommandFailure.failed("cannot read /proc/self/cmdline", e);
        }
    }

    String awaitLine(Predicate<String> filter) {
        awaitCondition(() -> output.stream().anyMatch(filter));
        return output.stream().filter(filter).findFirst().orElseThrow();
    }

    void awaitCondition(BooleanSupplier condition) {
        long deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        // Test the condition once more after the process has ended, so that its last output is not missed.
        for (boolean hasEnded = false; !condition.getAsBoolean(); hasEnded = !reader.isAlive()) {
            if (hasEnded || System.nanoTime() - deadlineNanos > 0) {
                throw failure(hasEnded ? "ended" : "timed out");
            }
            if (!Interrupts.await(() -> reader.join(POLL_MS))) {
                throw CommandFailure.failed("interrupted");
            }
        }
    }

    List<String> finish() {
        try {
            process.getOutputStream().close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        awaitCondition(() -> !reader.isAlive());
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

    void stop() {
        process.destroy();
        Interrupts.await(() -> process.waitFor(5, TimeUnit.SECONDS));
        kill();
    }

    private CommandFailure failure(String outcome) {
        String tail = output.stream().skip(Math.max(0, output.size() - 3)).collect(Collectors.joining(" | "));
        return CommandFailure.failed(
                "'weir " + commandLine + "' " + outcome + (output.isEmpty() ? "" : "; last output: " + tail));
    }

    private void readOutput() {
        try (BufferedReader in = process.inputReader(StandardCharsets.UTF_8)) {
            in.lines().forEach(output::add);
        } catch (IOException | UncheckedIOException closed) {
            // The process was killed. The lines that were already read are kept.
        }
        process.onExit().join();
    }
}
