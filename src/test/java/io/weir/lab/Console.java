package io.weir.lab;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.model.Endpoint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.stream.StreamSupport;

/** Calls the admin API on the node's own host, as an operator does. */
record Console(Host host) {

    private static final ObjectMapper JSON = new ObjectMapper();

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

    /** Sends a request, which must succeed. */
    private JsonNode call(String method, String path, String body) {
        String data = body.isEmpty() ? "" : " -H 'Content-Type: application/json' -d '" + body + "'";
        String answer = host.run("curl -gsS --fail-with-body --max-time " + Await.LONG.toSeconds() + " -X " + method
                + data + " http://127.0.0.1:8081/api/v1/" + path);
        try {
            return JSON.readTree(answer);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** The effective weights of the proxy {@code web}. */
    List<Integer> weights() {
        return StreamSupport.stream(get("health/web").path("effective-weights").spliterator(), false)
                .map(JsonNode::asInt)
                .toList();
    }

    /** Returns the admin API's explanation for the current weight of a target of the proxy {@code web}. */
    String reason(int number) {
        return get("health/web").path("targets").path(number - 1).path("reason").asText();
    }

    /** Returns the drain status of a target from the admin API. */
    JsonNode drain(Endpoint target) {
        return get("drains/" + target).path(0);
    }
}
