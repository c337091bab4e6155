package io.weir.bench;

import io.weir.linux.NetworkNamespace;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/** Clients that send requests to the admin API at a steady rate from one processor. */
final class AdminApiLoad implements AutoCloseable {

    private static final int CLIENTS = 4;
    private static final int PORT = 8081;
    private static final int TIMEOUT_MS = 10_000;

    private final long intervalNanos;
    private final AtomicLong responseCount = new AtomicLong();
    private final AtomicReference<Optional<String>> path = new AtomicReference<>(Optional.empty());
    private final AtomicReference<Optional<Exception>> failure = new AtomicReference<>(Optional.empty());
    private volatile boolean closed;

    /** Starts the clients. They send no requests until {@link #requestRepeatedly} is called. */
    AdminApiLoad(Path namespace, Core core, int perSecond) {
        this.intervalNanos = 1_000_000_000L * CLIENTS / perSecond;
        IntStream.range(0, CLIENTS).forEach(_ -> Thread.ofPlatform().daemon().start(() -> run(namespace, core)));
    }

    /** Makes the clients request this path, which is relative to /api/v1/. An empty value stops the requests. */
    void requestRepeatedly(Optional<String> requestPath) {
        failure.get().ifPresent(failed -> {
            throw new IllegalStateException("a client of the admin API failed: " + failed, failed);
        });
        path.set(requestPath);
    }

    long responseCount() {
        return responseCount.get();
    }

    private void run(Path namespace, Core core) {
        try {
            NetworkNamespace.run(namespace, () -> {
                core.pin();
                try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), PORT)) {
                    socket.setSoTimeout(TIMEOUT_MS);
                    socket.setTcpNoDelay(true);
                    requestRepeatedly(socket);
                }
                return true;
            });
        } catch (Exception failed) {
            failure.set(Optional.of(failed));
        }
    }

    private void requestRepeatedly(Socket socket) throws IOException {
        InputStream in = new BufferedInputStream(socket.getInputStream(), 1 << 16);
        long nextSendNanos = System.nanoTime();
        while (!closed) {
            Optional<String> requestPath = path.get();
            if (requestPath.isPresent()) {
                String request = "GET /api/v1/" + requestPath.get() + " HTTP/1.1\r\nHost: localhost\r\n\r\n";
                socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
                readResponse(in);
                responseCount.incrementAndGet();
            }
            // A client that has fallen behind makes up for at most ten missed requests, to avoid a large burst.
            nextSendNanos = Math.max(nextSendNanos + intervalNanos, System.nanoTime() - 10 * intervalNanos);
            LockSupport.parkNanos(nextSendNanos - System.nanoTime());
        }
    }

    private static void readResponse(InputStream in) throws IOException {
        String statusLine = readLine(in);
        if (!statusLine.startsWith("HTTP/1.1 200 ")) {
            throw new IOException("unexpected response: " + statusLine);
        }
        int length = 0;
        for (String header = readLine(in); !header.isEmpty(); header = readLine(in)) {
            if (header.toLowerCase(Locale.ROOT).startsWith("content-length:")) {
                length = Integer.parseInt(
                        header.substring("content-length:".length()).strip());
            }
        }
        in.skipNBytes(length);
    }

    private static String readLine(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int octet = in.read(); octet != '\n'; octet = in.read()) {
            if (octet < 0) {
                throw new EOFException("the admin API closed a connection");
            }
            line.append((char) octet);
        }
        return line.toString().strip();
    }

    @Override
    public void close() {
        closed = true;
    }
}
