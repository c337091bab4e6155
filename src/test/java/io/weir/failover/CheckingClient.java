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
 * verifies every byte. Call {@link #startMeasurement} to start a measurement, and {@link #measure} to get the results.
 */
public final class CheckingClient implements AutoCloseable {

    /**
     * The client process starts its reply with this prefix if a command succeeded. Any other reply is an error message.
     */
    static final String SUCCESS_PREFIX = "done ";

    private static final ObjectMapper JSON = new ObjectMapper();

    private final Process process;
    private final BufferedReader replies;

    private CheckingClient(Process process) {
        this.process = process;
        this.replies = process.inputReader(StandardCharsets.UTF_8);
    }

    public static CheckingClient start(Rack rack) {
        List<String> command = new ArrayList<>(List.of("nsenter", "--net=" + rack.path(Rack.CLIENT), "--"));
        command.addAll(JvmCommands.highPriority(ClientProcess.class));
        try {
            // The client process exits by itself when its standard input is closed.
            return new CheckingClient(new ProcessBuilder(command)
                    .redirectError(ProcessBuilder.Redirect.INHERIT)
                    .start());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Opens connections until the given number are open and each has exchanged data. */
    public void hold(int connections) {
        send("hold " + connections);
    }

    /** Closes the connections that {@link #hold} has opened. */
    public void release() {
        send("release");
    }

    /** Opens this many new connections each second; 0 to stop. */
    public void openPerSecond(int connections) {
        send("open " + connections);
    }

    /** Starts a measurement. Call this just before causing the failure under test. */
    public void startMeasurement() {
        send("mark");
    }

    /**
     * Sends the client the time of the injected fault. The client then measures the survival of all connections that
     * were established before that time.
     */
    public void faultInjected(Instant time) {
        send("struck " + time);
    }

    /**
     * Lets the traffic run for a while. Then sends a request over each idle connection, and returns the results.
     *
     * @param duration how long to let the traffic run
     * @param timeout how long to wait for the answers; later answers count as missing
     */
    public Outcome measure(Duration duration, Duration timeout) {
        try {
            return JSON.readValue(send("survey " + duration + " " + timeout), Outcome.class);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String send(String command) {
        try {
            process.getOutputStream().write((command + "\n").getBytes(StandardCharsets.UTF_8));
            process.getOutputStream().flush();
            String reply = replies.readLine();
            if (reply == null || !reply.startsWith(SUCCESS_PREFIX)) {
                throw new IllegalStateException("the client could not " + command + ": " + reply);
            }
            return reply.substring(SUCCESS_PREFIX.length());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        process.destroy();
        process.onExit().join();
    }
}
