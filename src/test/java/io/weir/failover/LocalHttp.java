// SPDX-License-Identifier: Apache-2.0
package io.weir.failover;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.weir.linux.NetworkNamespace;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.List;

/**
 * Sends HTTP requests to 127.0.0.1 inside a node's network namespace.
 *
 * <p>This class uses plain sockets. The JDK's HTTP clients pool connections by address, so they would mix up the
 * namespaces.
 */
public record LocalHttp(Path namespace) {

    private static final int API_PORT = 8081;
    private static final int METRICS_PORT = 9090;
    private static final int TIMEOUT_MS = 60_000;

    /** Sends a request to the admin API, and returns the body of the response, whatever its status is. */
    public String api(String method, String path, String json, String... headers) {
        return send(API_PORT, method + " /api/v1/" + path, json, headers);
    }

    /** Returns the lines of the node's metrics, or no lines if the node does not answer. */
    public List<String> metrics() {
        try {
            return send(METRICS_PORT, "GET /metrics", "").lines().toList();
        } catch (UncheckedIOException e) {
            return List.of();
        }
    }

    private String send(int port, String request, String json, String... headers) {
        // Use HTTP/1.0, so that the response is not chunked and ends at EOF.
        StringBuilder text = new StringBuilder(request + " HTTP/1.0\r\nHost: 127.0.0.1:" + port + "\r\n");
        for (String header : headers) {
            text.append(header).append("\r\n");
        }
        if (!json.isEmpty()) {
            text.append("Content-Type: application/json\r\nContent-Length: " + json.getBytes(UTF_8).length + "\r\n");
        }
        try (Socket socket = open()) {
            socket.connect(new InetSocketAddress("127.0.0.1", port), TIMEOUT_MS);
            socket.setSoTimeout(TIMEOUT_MS);
            socket.getOutputStream().write((text + "\r\n" + json).getBytes(UTF_8));
            String[] response = new String(socket.getInputStream().readAllBytes(), UTF_8).split("\r\n\r\n", 2);
            if (response.length < 2) {
                throw new IOException("the response is incomplete");
            }
            return response[1];
        } catch (IOException failed) {
            throw new UncheckedIOException(request + " failed", failed);
        }
    }

    private Socket open() {
        try {
            return NetworkNamespace.run(namespace, SocketChannel::open).socket();
        } catch (Exception failed) {
            throw new IllegalStateException("cannot open a socket in " + namespace, failed);
        }
    }
}
