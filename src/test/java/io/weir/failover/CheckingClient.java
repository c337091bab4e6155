package io.weir.failover;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * Controls the client process of the failover test. That process keeps connections open through the load balancers and
 * verifies every byte. Call {@link #mark} to start a measurement, and {@link #survey} to get the results.
 */
public final class CheckingClient implements AutoCloseable {

    /**
     * The client process starts its reply with this prefix if a command succeeded. Any other reply is an error message.
     */
    static final String DONE = "done ";

    private static final ObjectMapper JSON = new ObjectMapper();

    private final Process process;
    private final BufferedReader answers;

    private CheckingClient(Process process) {
        this.process = process;
        this.answers = process.inputReader(StandardCharsets.UTF_8);
    }

    public static CheckingClient start(Rack rack) {
        List<String> words = new ArrayList<>(List.of("nsenter", "--net=" + rack.path(Rack.CLIENT), "--"));
        words.addAll(Ahead.java(Connections.class));
        try {
            // The client process exits by itself when its standard input is closed.
            return new CheckingClient(new ProcessBuilder(words)
                    .redirectError(ProcessBuilder.Redirect.INHERIT)
                    .start());
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Opens connections until the given number are open and each has exchanged data. */
    public void hold(int connections) {
        ask("hold " + connections);
    }

    /** Closes the connections that {@link #hold} has opened. */
    public void release() {
        ask("release");
    }

    /** Opens this many new connections each second; 0 to stop. */
    public void openEach(int connections) {
        ask("open " + connections);
    }

    /** Starts a measurement. Call this just before causing the failure under test. */
    public void mark() {
        ask("mark");
    }

    /**
     * Tells the client when the test injected the fault. The client then measures the survival of all connections that
     * were established before that time.
     */
    public void struck(Instant time) {
        ask("struck " + time);
    }

    /**
     * Lets the traffic run for a while. Then sends a request over each idle connection, and returns the results.
     *
     * @param watch how long to let the traffic run
     * @param timeout how long to wait for the answers; later answers count as missing
     */
    public Outcome survey(Duration watch, Duration timeout) {
        try {
            return JSON.readValue(ask("survey " + watch + " " + timeout), Outcome.class);
        } catch (IOException wrong) {
            throw new UncheckedIOException(wrong);
        }
    }

    private String ask(String order) {
        try {
            process.getOutputStream().write((order + "\n").getBytes(StandardCharsets.UTF_8));
            process.getOutputStream().flush();
            String answer = answers.readLine();
            if (answer == null || !answer.startsWith(DONE)) {
                throw new IllegalStateException("the client could not " + order + ": " + answer);
            }
            return answer.substring(DONE.length());
        } catch (IOException ended) {
            throw new UncheckedIOException(ended);
        }
    }

    @Override
    public void close() {
        process.destroy();
        process.onExit().join();
    }
}
