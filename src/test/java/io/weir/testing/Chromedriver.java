package io.weir.testing;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A chromedriver process, controlled over HTTP. Neither it nor its browsers can outlive this JVM, because they run in
 * their own PID namespace:
 *
 * <ol>
 * <li>When the JVM ends for any reason, its pipe to the namespace's init process closes.
 * <li>The init process reads EOF and exits.
 * <li>The kernel kills all other processes in the namespace.
 * </ol>
 */
public final class Chromedriver implements AutoCloseable {

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Pattern STARTED = Pattern.compile("started successfully on port (\\d+)");
    private static final int TIMEOUT_MS = 30_000;

    private final Namespace namespace;
    private final Process process;
    private final String url;

    private Chromedriver(Namespace namespace, Process process, String url) {
        this.namespace = namespace;
        this.process = process;
        this.url = url;
    }

    /** The network namespace in which the browser runs. */
    public interface Namespace {

        /** The network namespace of this process. */
        Namespace CURRENT = new Namespace() {
            @Override
            public List<String> command(List<String> program) {
                return program;
            }

            @Override
            public <T> T in(Callable<T> task) {
                try {
                    return task.call();
                } catch (Exception e) {
                    throw new IllegalStateException(e);
                }
            }
        };

        /** Returns the command line that runs a program in this network namespace. */
        List<String> command(List<String> program);

        /** Runs work on a thread in this network namespace. */
        <T> T in(Callable<T> task);
    }

    static Chromedriver start(Namespace namespace) {
        List<String> command = namespace.command(List.of(
                "unshare",
                "--pid",
                "--mount-proc",
                "--fork",
                "--kill-child",
                "sh",
                "-c",
                "chromedriver --port=0 </dev/null & read -r _"));
        try {
            Process process =
                    new ProcessBuilder(command).redirectErrorStream(true).start();
            try {
                return new Chromedriver(namespace, process, "http://127.0.0.1:" + readPort(process));
            } catch (IOException | RuntimeException e) {
                process.destroyForcibly();
                throw e;
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static int readPort(Process process) throws IOException {
        BufferedReader reader =
                new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
        StringBuilder output = new StringBuilder();
        for (String line = reader.readLine(); line != null; line = reader.readLine()) {
            output.append(line).append('\n');
            Matcher started = STARTED.matcher(line);
            if (started.find()) {
                return Integer.parseInt(started.group(1));
            }
        }
        throw new IOException("chromedriver does not start: " + output);
    }

    /** Sends a WebDriver command, and returns the "value" field of the response. */
    JsonNode call(String method, String path, Optional<Object> body) {
        return namespace.in(() -> {
            HttpURLConnection connection =
                    (HttpURLConnection) URI.create(url + path).toURL().openConnection();
            connection.setRequestMethod(method);
            connection.setConnectTimeout(TIMEOUT_MS);
            connection.setReadTimeout(TIMEOUT_MS);
            if (body.isPresent()) {
                connection.setDoOutput(true);
                connection.setRequestProperty("Content-Type", "application/json; charset=utf-8");
                try (OutputStream out = connection.getOutputStream()) {
                    out.write(JSON.writeValueAsBytes(body.get()));
                }
            }
            boolean isSuccess = connection.getResponseCode() < 400;
            try (InputStream in = isSuccess ? connection.getInputStream() : connection.getErrorStream()) {
                JsonNode value = JSON.readTree(in).path("value");
                if (!isSuccess) {
                    throw new IllegalStateException(
                            method + " " + path + ": " + value.path("message").asText());
                }
                return value;
            }
        });
    }

    @Override
    public void close() {
        try {
            process.getOutputStream().close(); // EOF on stdin ends the process and its children
        } catch (IOException ignored) {
            // The process has already exited.
        }
        process.onExit().join();
    }
}
