package io.weir.testing;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** A process that runs in a network namespace until this object is closed. */
public final class BackgroundProcess implements AutoCloseable {

    private static final int TIMEOUT_SECONDS = 60;

    private final Process process;
    private final List<String> output = new CopyOnWriteArrayList<>();
    private final Semaphore newLines = new Semaphore(0);
    private final Thread reader;

    private BackgroundProcess(Process process) {
        this.process = process;
        this.reader = Thread.ofVirtual().start(this::read);
    }

    public static BackgroundProcess start(Path namespace, List<String> command) {
        List<String> commandLine = new ArrayList<>(List.of("nsenter", "--net=" + namespace, "--"));
        commandLine.addAll(command);
        try {
            Process process =
                    new ProcessBuilder(commandLine).redirectErrorStream(true).start();
            Runtime.getRuntime().addShutdownHook(Thread.ofPlatform().unstarted(process::destroy));
            return new BackgroundProcess(process);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public long pid() {
        return process.pid();
    }

    /** Returns the ids of the process and its descendants, with the descendants first. */
    public List<Long> pids() {
        List<Long> pids = new ArrayList<>(List.of(pid()));
        process.descendants().map(ProcessHandle::pid).forEach(pids::add);
        return pids.reversed();
    }

    public boolean isAlive() {
        return process.isAlive();
    }

    /** Returns the lines that the process has printed so far. */
    public List<String> output() {
        return List.copyOf(output);
    }

    /** Returns the CPU time used by all threads of the process, in nanoseconds. */
    public long cpuNanos() {
        try (Stream<Path> threads = Files.list(Path.of("/proc", Long.toString(pid()), "task"))) {
            long sum = 0;
            for (Path thread : threads.toList()) {
                sum += Long.parseLong(
                        Files.readString(thread.resolve("schedstat")).split(" ")[0]);
            }
            return sum;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the resident memory of the process in megabytes. */
    public double residentMegabytes() {
        return megabytes("VmRSS:");
    }

    /** Returns the anonymous memory of the process in megabytes. This excludes mapped files and shared memory. */
    public double anonymousMegabytes() {
        return megabytes("RssAnon:");
    }

    private double megabytes(String key) {
        try {
            return Files.readAllLines(Path.of("/proc", Long.toString(pid()), "status")).stream()
                    .filter(line -> line.startsWith(key))
                    .mapToDouble(line -> Double.parseDouble(line.replaceAll("[^0-9]", "")) / 1024)
                    .findFirst()
                    .orElseThrow();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Waits for a matching output line and returns it. Fails if the process exits first, or after a timeout. The error
     * message contains the whole output.
     */
    public String awaitLine(Predicate<String> matcher) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        while (true) {
            Optional<String> found = output.stream().filter(matcher).findFirst();
            if (found.isPresent()) {
                return found.get();
            }
            if (!process.isAlive() && !reader.isAlive() || System.nanoTime() > deadline) {
                throw new IllegalStateException("the expected line did not appear; output: " + output);
            }
            awaitNewLine();
        }
    }

    @Override
    public void close() {
        process.destroy();
        try {
            if (!process.waitFor(10, TimeUnit.SECONDS)) {
                process.destroyForcibly();
            }
        } catch (InterruptedException interrupted) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Waits up to 100 ms for a new line of output. The timeout lets the caller check whether the process has exited.
     */
    private void awaitNewLine() {
        try {
            if (newLines.tryAcquire(100, TimeUnit.MILLISECONDS)) {
                newLines.drainPermits();
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(interrupted);
        }
    }

    private void read() {
        try (BufferedReader lines =
                new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
            lines.lines().forEach(line -> {
                output.add(line);
                newLines.release();
            });
        } catch (IOException | UncheckedIOException closed) {
            // the process has ended, so there is no more output
        }
    }
}
