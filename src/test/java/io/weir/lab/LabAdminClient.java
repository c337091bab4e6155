package io.weir.lab;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.model.Endpoint;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.stream.StreamSupport;

/** Calls the admin API on the node's own host, as an operator does. */
record LabAdminClient(Host host) {

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final int PORT = 8081;
    private static final int TIMEOUT_MS = (int) Await.DEFAULT_TIMEOUT.toMillis();

    JsonNode get(String path) {
        return call("GET", path, "");
    }

    JsonNode post(String path, String body) {
        return call("POST", path, body);
    }

    JsonNode put(String path, String body) {
        return call("PUT", path, body);
    }

    JsonNode delete(String path) {
        return call("DELETE", path, "");
    }

    /**
     * Sends a request, which must succeed. This uses a plain socket, because every simulated host serves the API on
     * 127.0.0.1. The JDK's HTTP clients would reuse a pooled connection that leads to the wrong host.
     */
    private JsonNode call(String method, String path, String body) {
        String request = method + " /api/v1/" + path;
        String headers = "Host: 127.0.0.1:" + PORT + "\r\nContent-Length: " + body.getBytes(UTF_8).length + "\r\n"
                + (body.isEmpty() ? "" : "Content-Type: application/json\r\n");
        try (Socket socket = host.in(SocketChannel::open).socket()) {
            socket.connect(new InetSocketAddress("127.0.0.1", PORT), TIMEOUT_MS);
            socket.setSoTimeout(TIMEOUT_MS);
            // An HTTP/1.0 response is not chunked, and ends when the server closes the connection.
            socket.getOutputStream().write((request + " HTTP/1.0\r\n" + headers + "\r\n" + body).getBytes(UTF_8));
            String response = new String(socket.getInputStream().readAllBytes(), UTF_8);
            if (!response.startsWith("HTTP/1.1 2")) {
                throw new IllegalStateException(request + " failed: " + response);
            }
            return JSON.readTree(response.substring(response.indexOf("\r\n\r\n")));
        } catch (IOException failed) {
            throw new IllegalStateException(request + " failed: " + failed, failed);
        }
    }

    /** Returns the effective weight of each target of the proxy {@code web}. */
    List<Integer> weights() {
        return StreamSupport.stream(get("health/web").path("effective-weights").spliterator(), false)
                .map(JsonNode::asInt)
                .toList();
    }

    /** Asks the admin API why a target has its current weight. Targets are numbered from 1. */
    String reason(int targetNumber) {
        return get("health/web")
                .path("targets")
                .path(targetNumber - 1)
                .path("reason")
                .asText();
    }

    /** Returns the names of the proxies that have an open circuit. */
    List<String> proxiesWithOpenCircuits() {
        return StreamSupport.stream(get("circuits").spliterator(), false)
                .filter(circuit -> circuit.path("state").asText().equals("open"))
                .map(circuit -> circuit.path("proxy-name").asText())
                .toList();
    }

    /**
     * Returns the failure counts of the proxies whose names match a regex. Each string has four fields, separated by
     * spaces: the proxy, the target, the kind of failure and the number of connections.
     */
    List<String> failures(String proxyRegex) {
        return get("traffic")
                .path("failures")
                .valueStream()
                .filter(row -> row.path("proxy-name").asText().matches(proxyRegex))
                .map(row -> String.join(
                        " ",
                        row.path("proxy-name").asText(),
                        row.path("target-id").asText("-"),
                        row.path("failure").asText(),
                        row.path("connections").asText()))
                .toList();
    }

    /** Returns the drain status of a target from the admin API. */
    JsonNode drainStatus(Endpoint target) {
        return get("drains/" + target).path(0);
    }
}
