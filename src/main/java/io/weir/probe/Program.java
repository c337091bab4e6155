// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.Endpoint;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Runs a program that {@code :commands} defines. It gets no shell, no input and no inherited environment. */
public final class Program {
    private static final String PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    private static final String RUN_VARIABLE = "WEIR_RUN";
    private static final int MAX_OUTPUT = 200;
    private static final Duration OUTPUT_WAIT = Duration.ofMillis(100);
    private static final Duration CANCEL_POLL = Duration.ofMillis(200);

    private Program() {}

    /**
     * @param exitCode the exit code; empty if the program was killed at its timeout
     * @param output the start of the program's first output line
     */
    public record Outcome(OptionalInt exitCode, String output) {
        public boolean isSuccess() {
            return exitCode.equals(OptionalInt.of(0));
        }

        public String text() {
            return (exitCode.isPresent() ? "exit code " + exitCode.getAsInt() : "timed out")
                    + (output.isEmpty() ? "" : ": " + output);
        }
    }

    public static Map<String, String> environment(String proxy, Endpoint target) {
        Map<String, String> variables = new HashMap<>();
        variables.put("WEIR_PROXY", proxy);
        variables.put("WEIR_TARGET", target.toString());
        variables.put("WEIR_ADDRESS", target.scopedAddress());
        variables.put("WEIR_PORT", target.portText());
        return variables;
    }

    /** @throws IOException if the program cannot be started */
    public static Outcome run(
            List<String> argv, Map<String, String> environment, Duration timeout, ProcessReaper reaper)
            throws IOException, InterruptedException {
        return run(argv, environment, timeout, reaper, () -> false);
    }

    public static Outcome run(
            List<String> argv,
            Map<String, String> environment,
            Duration timeout,
            ProcessReaper reaper,
            BooleanSupplier isCancelled)
            throws IOException, InterruptedException {
        if (!Files.isExecutable(Path.of(argv.getFirst()))) {
            throw new IOException(argv.getFirst() + " is missing, or this user may not run it");
        }
        ProcessBuilder builder = new ProcessBuilder("setsid").redirectErrorStream(true);
        builder.command().addAll(argv);
        builder.environment().clear();
        builder.environment().put("PATH", PATH);
        builder.environment().putAll(environment);
        String runId = Long.toHexString(ThreadLocalRandom.current().nextLong());
        builder.environment().put(RUN_VARIABLE, runId);
        Process process = builder.start();
        reaper.onStart(process.pid(), RUN_VARIABLE + "=" + runId);
        boolean hasExited = false;
        try {
            process.getOutputStream().close();
            StringBuffer line = new StringBuffer();
            CompletableFuture<Boolean> hasLine = new CompletableFuture<>();
            // Use a platform thread, because reading a pipe would block a virtual thread's carrier thread.
            Thread.ofPlatform()
                    .name("weir-command")
                    .daemon()
                    .start(() -> read(process.getInputStream(), line, hasLine));
            hasExited = awaitExit(process, timeout, isCancelled);
            // Wait only briefly for the first line of output. The line may never be completed, because a hanging
            // program or its child can keep the pipe open.
            hasLine.completeOnTimeout(false, OUTPUT_WAIT.toMillis(), TimeUnit.MILLISECONDS)
                    .join();
            OptionalInt exitCode = hasExited ? OptionalInt.of(process.exitValue()) : OptionalInt.empty();
            return new Outcome(exitCode, SendExpect.printable(line, MAX_OUTPUT));
        } finally {
            process.destroyForcibly();
            reaper.onExit(process.pid(), hasExited);
        }
    }

    private static boolean awaitExit(Process process, Duration timeout, BooleanSupplier isCancelled)
            throws InterruptedException {
        long deadline = System.nanoTime() + timeout.toNanos();
        for (long nanosLeft = timeout.toNanos(); nanosLeft > 0; nanosLeft = deadline - System.nanoTime()) {
            if (process.waitFor(Math.min(nanosLeft, CANCEL_POLL.toNanos()), TimeUnit.NANOSECONDS)) {
                return true;
            }
            if (isCancelled.getAsBoolean()) {
                break;
            }
        }
        return false;
    }

    /** Captures the first non-blank line and discards the rest, so that the program never blocks on a full pipe. */
    private static void read(InputStream in, StringBuffer line, CompletableFuture<Boolean> hasLine) {
        try (in) {
            int next;
            while ((next = in.read()) >= 0 && line.length() <= MAX_OUTPUT && (next != '\n' || line.isEmpty())) {
                if (!line.isEmpty() || !Character.isWhitespace(next)) {
                    line.append((char) next);
                }
            }
            hasLine.complete(true);
            in.transferTo(OutputStream.nullOutputStream());
        } catch (IOException killed) {
            hasLine.complete(false);
        }
    }
}
