package io.weir.probe;

import io.weir.model.CheckOptions;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The HTTP and HTTPS health checks. A check sends one request on a new connection, and does not follow redirects. It
 * also reads the body for a short time, because closing a socket that has unread data would send an RST.
 */
record HttpCheck() implements Check {

    private static final int MAX_BODY_BYTES = 65_536;
    private static final Duration BODY_TIMEOUT = Duration.ofMillis(50);

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        Socket socket = connection.openStream();
        socket.getOutputStream().write(request(probe).getBytes(StandardCharsets.ISO_8859_1));
        HttpHead head = HttpHead.read(socket.getInputStream());
        String message = "HTTP " + head.status();
        CheckResult result = probe.check().expectedCodes().contains(head.status())
                ? connection.passed(message)
                : connection.failed(CheckError.UNEXPECTED_STATUS, message);
        List<CheckOptions.Step> steps = probe.check().options().steps();
        if (result instanceof CheckResult.Passed && !steps.isEmpty()) {
            try {
                SendExpect body = connection.sendExpect(head.body(), OutputStream.nullOutputStream());
                body.run(steps);
            } catch (EOFException empty) {
                throw new SendExpect.UnexpectedException(message + ", but without a body");
            }
        }
        discardBody(socket, socket.getInputStream());
        return result;
    }

    /** Builds the HTTP request. A configured header replaces the default header of the same name. */
    private static String request(Probe probe) {
        CheckOptions options = probe.check().options();
        Map<String, String> headers = new LinkedHashMap<>();
        Stream<String> defaults = Stream.of(
                "Host: " + probe.hostHeader(), "User-Agent: weir-health-check", "Accept: */*", "Connection: close");
        Stream.concat(defaults, options.headers().stream())
                .forEach(line -> headers.put(line.split(":", 2)[0].toLowerCase(Locale.ROOT), line));
        String method = options.method().orElse("GET");
        if (method.equals("POST") || method.equals("PUT")) {
            headers.putIfAbsent("content-length", "Content-Length: 0");
        }
        return method + " " + probe.check().path() + " HTTP/1.1\r\n" + String.join("\r\n", headers.values())
                + "\r\n\r\n";
    }

    private static void discardBody(Socket socket, InputStream in) {
        long deadline = System.nanoTime() + BODY_TIMEOUT.toNanos();
        byte[] buffer = new byte[4096];
        try {
            int total = 0;
            long remainingMs = BODY_TIMEOUT.toMillis();
            while (total < MAX_BODY_BYTES && remainingMs > 0) {
                socket.setSoTimeout((int) remainingMs);
                int read = in.read(buffer);
                if (read < 0) {
                    return;
                }
                total += read;
                remainingMs = (deadline - System.nanoTime()) / 1_000_000;
            }
        } catch (IOException ignored) {
            // Ignore the error, because the result of the check is already known.
        }
    }
}
