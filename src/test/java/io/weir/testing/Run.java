package io.weir.testing;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Runs external commands and waits for them to exit. */
public final class Run {

    /**
     * A harmless error message from "ip link". It can appear while another test adds or deletes a network namespace,
     * because ip opens every file in /run/netns to look up namespace names. The command still succeeds.
     */
    public static final String NAMESPACE_RACE = "Error: Peer netns reference is invalid.\n";

    private Run() {}

    /** Runs a command that must succeed, and returns its output. */
    public static String command(String... command) {
        return withInput("", command);
    }

    /** Runs a command that must succeed, with a short text as its input, and returns its output. */
    public static String withInput(String input, String... command) {
        Result result = run(input, command);
        if (result.status() != 0) {
            throw new IllegalStateException(
                    (String.join(" ", command) + " " + input).strip() + " failed: " + result.output());
        }
        return result.output().replace(NAMESPACE_RACE, "");
    }

    /** Runs a shell line that must succeed, and returns its output. */
    public static String shell(String line) {
        return command("sh", "-ec", line);
    }

    public static int status(String... command) {
        return run("", command).status();
    }

    /** Runs a command with a short text as its input, and returns its exit status. */
    static int statusWithInput(String input, String... command) {
        return run(input, command).status();
    }

    private record Result(int status, String output) {}

    private static Result run(String input, String... command) {
        try {
            Process process = new ProcessBuilder(List.of(command))
                    .redirectErrorStream(true)
                    .start();
            try (OutputStream stream = process.getOutputStream()) {
                stream.write(input.getBytes(StandardCharsets.UTF_8));
            }
            String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            return new Result(process.waitFor(), output);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(interrupted);
        }
    }
}
