package io.weir;

import io.weir.testing.BuiltProgram;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Runs Weir in a separate process, as an operator would. */
public final class Program implements AutoCloseable {

    /** A generous timeout: even on a busy machine, only a hung process reaches it. */
    private static final int TIMEOUT_SECONDS = 300;

    private final Process process;
    private final StringBuffer output = new StringBuffer();
    private final Thread reader;

    private Program(Process process) {
        this.process = process;
        this.reader = Thread.ofVirtual().start(this::readOutput);
    }

    /** Starts Weir. {@code prefix} is a wrapper command such as {@code nsenter}, and may be empty. */
    public static Program start(List<String> prefix, String... arguments) throws IOException {
        List<String> command = new ArrayList<>(prefix);
        command.addAll(BuiltProgram.command(arguments));
        return new Program(new ProcessBuilder(command).redirectErrorStream(true).start());
    }

    /** Waits until the program's output contains {@code text}. */
    public Program awaitOutput(String text) throws InterruptedException, TimeoutException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        synchronized (output) {
            while (output.indexOf(text) < 0) {
                if (!reader.isAlive() || System.nanoTime() > deadline) {
                    throw new TimeoutException("no '" + text + "' in: " + output);
                }
                TimeUnit.MILLISECONDS.timedWait(output, 100);
            }
        }
        return this;
    }

    /** Waits until the program ends. */
    public int exitCode() throws InterruptedException, TimeoutException {
        if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
            throw new TimeoutException("still running; output so far: " + output);
        }
        reader.join();
        return process.exitValue();
    }

    long pid() {
        return process.pid();
    }

    public String output() {
        return output.toString();
    }

    /** Sends the process a signal, such as {@code "HUP"}. */
    public void signal(String name) throws IOException, InterruptedException {
        new ProcessBuilder("kill", "-" + name, String.valueOf(process.pid()))
                .start()
                .waitFor();
    }

    @Override
    public void close() {
        process.destroyForcibly();
        process.onExit().join();
    }

    private void readOutput() {
        try (var lines = process.inputReader(StandardCharsets.UTF_8)) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                synchronized (output) {
                    output.append(line).append('\n');
                    output.notifyAll();
                }
            }
        } catch (IOException closed) {
            // The process was killed, so there is no more output.
        }
    }
}
