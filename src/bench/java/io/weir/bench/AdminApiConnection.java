package io.weir.bench;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.concurrent.CompletableFuture;

/**
 * An admin API client with one persistent connection. The connection uses the network namespace of the thread that
 * called the constructor.
 */
final class AdminApiConnection implements AutoCloseable {

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    /** A request to the admin API. The path is relative to /api/v1/, and the body is JSON or empty. */
    record Call(String method, String path, String body) {}

    /** Sends a request without waiting for the response. */
    CompletableFuture<HttpResponse<String>> send(Call call) {
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:8081/api/v1/" + call.path()))
                .header("Content-Type", "application/json")
                .method(call.method(), BodyPublishers.ofString(call.body()))
                .build();
        return client.sendAsync(request, BodyHandlers.ofString());
    }

    /** Sends a request and returns the body of the response. */
    String execute(Call call) throws IOException {
        return requireSuccess(call, send(call).join());
    }

    static String requireSuccess(Call call, HttpResponse<String> response) throws IOException {
        if (response.statusCode() / 100 != 2) {
            throw new IOException(
                    call.method() + " " + call.path() + ": " + response.statusCode() + " " + response.body());
        }
        return response.body();
    }

    @Override
    public void close() {
        client.close();
    }
}
