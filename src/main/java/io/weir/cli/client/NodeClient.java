package io.weir.cli.client;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.Json;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.nio.channels.UnresolvedAddressException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;

/**
 * Calls the admin API of a node. Every method throws {@link CommandFailure} if the request
 * fails.
 */
public final class NodeClient implements AutoCloseable {

    private static final String API = "/api/v1/";
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);

    /** Longer than the longest health check of a target. */
    private static final Duration ANSWER_TIMEOUT = Duration.ofSeconds(75);

    private final NodeAddress address;
    private final HttpClient http;

    /** @throws CommandFailure if there is no admin API to call */
    public NodeClient(NodeAddress address) {
        address.without().ifPresent(why -> {
            throw new CommandFailure(ExitCode.UNREACHABLE, why);
        });
        this.address = address;
        HttpClient.Builder client = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .proxy(HttpClient.Builder.NO_PROXY)
                .connectTimeout(CONNECT_TIMEOUT);
        address.trust().ifPresent(client::sslContext);
        this.http = client.build();
    }

    public NodeAddress address() {
        return address;
    }

    /** @param path after {@code /api/v1/} */
    public JsonNode get(String path) {
        return call("GET", path, Optional.empty());
    }

    /** Sends a GET without waiting, so that the node can work while the caller does. */
    public Pending ask(String path) {
        return new Pending(request("GET", API + path, Optional.empty()));
    }

    /** A request that is under way. Its methods wait for the answer. */
    public final class Pending {
        private final Future<HttpResponse<byte[]>> response;

        private Pending(HttpRequest request) {
            this.response = http.sendAsync(request, BodyHandlers.ofByteArray());
        }

        public JsonNode answer() {
            return NodeClient.this.answer(response());
        }

        /** A string at the top of the answer, without the time for parsing what follows it. */
        public Optional<String> peek(String field) {
            return Json.peek(response().body(), field);
        }

        private HttpResponse<byte[]> response() {
            try {
                return response.get();
            } catch (ExecutionException failed) {
                IOException cause =
                        failed.getCause() instanceof IOException io ? io : new IOException(failed.getCause());
                throw new CommandFailure(
                        ExitCode.UNREACHABLE, "cannot reach the node at " + address.url() + ": " + why(cause), failed);
            } catch (InterruptedException interrupted) {
                Thread.currentThread().interrupt();
                throw new CommandFailure(ExitCode.FAILED, "interrupted", interrupted);
            }
        }
    }

    /** Returns empty if the node answers 404. */
    public Optional<JsonNode> find(String path) {
        HttpResponse<byte[]> response = send("GET", API + path, Optional.empty());
        return response.statusCode() == 404 ? Optional.empty() : Optional.of(answer(response));
    }

    public JsonNode post(String path) {
        return call("POST", path, Optional.empty());
    }

    public JsonNode post(String path, Map<String, ?> body) {
        return call("POST", path, Optional.of(body));
    }

    public JsonNode put(String path, Map<String, ?> body) {
        return call("PUT", path, Optional.of(body));
    }

    public JsonNode delete(String path) {
        return call("DELETE", path, Optional.empty());
    }

    private JsonNode call(String method, String path, Optional<Map<String, ?>> body) {
        return answer(send(method, API + path, body));
    }

    private JsonNode answer(HttpResponse<byte[]> response) {
        JsonNode answer = parsed(response);
        if (response.statusCode() >= 400) {
            throw refusal(response.statusCode(), answer);
        }
        return answer;
    }

    /** @param why why the node is not ready; empty if it is */
    public record Readiness(Optional<String> why) {}

    /** Whether the node is ready. Needs no key. */
    public Readiness ready() {
        HttpResponse<byte[]> response = send("GET", "/ready", Optional.empty());
        JsonNode answer = parsed(response);
        if (response.statusCode() != 200 && !answer.path("code").asText().equals("not-ready")) {
            throw refusal(response.statusCode(), answer);
        }
        return new Readiness(Optional.ofNullable(answer.path("error").textValue()));
    }

    private HttpResponse<byte[]> send(String method, String path, Optional<Map<String, ?>> body) {
        return new Pending(request(method, path, body)).response();
    }

    private HttpRequest request(String method, String path, Optional<Map<String, ?>> body) {
        HttpRequest.Builder request = HttpRequest.newBuilder(address.url().resolve(address.url() + path))
                .timeout(ANSWER_TIMEOUT)
                .method(
                        method,
                        body.map(json -> BodyPublishers.ofString(Json.write(json)))
                                .orElseGet(BodyPublishers::noBody));
        body.ifPresent(_ -> request.header("Content-Type", "application/json"));
        address.key().ifPresent(key -> request.header("X-API-Key", key));
        return request.build();
    }

    private String why(IOException failed) {
        return switch (failed) {
            case HttpConnectTimeoutException _ ->
                "no answer within " + CONNECT_TIMEOUT.toSeconds() + " s; is the host up?";
            case HttpTimeoutException _ ->
                "it took the request, and did not answer within " + ANSWER_TIMEOUT.toSeconds() + " s";
            case ConnectException refused
            when refused.getCause() instanceof UnresolvedAddressException -> "no address is known for its name";
            case ConnectException _ ->
                "connection refused; does 'weir run' run there with :admin-api {:enabled true}? --url or -c name another one";
            case SSLException refused ->
                "its certificate is not trusted (" + refused.getMessage() + "); "
                        + (isForAnotherName(refused)
                                ? "it must have " + address.url().getHost() + " as a subjectAltName"
                                : "name its authority with --ca-file");
            default -> failed.getMessage() + "; is that the address of an admin API?";
        };
    }

    /** Java has no type for this, but says so in each of its messages about names. */
    private static boolean isForAnotherName(SSLException refused) {
        String why = String.valueOf(refused.getMessage());
        return why.contains("subject alternative") || why.contains("No name matching");
    }

    private JsonNode parsed(HttpResponse<byte[]> response) {
        try {
            JsonNode answer = Json.read(response.body());
            if (answer.isContainerNode()) {
                return answer;
            }
        } catch (IOException foreign) {
            // reported below
        }
        throw new CommandFailure(
                ExitCode.UNREACHABLE,
                "what answers at " + address.url() + " is no weir (HTTP " + response.statusCode()
                        + " without JSON): name the node with --url or -c");
    }

    private CommandFailure refusal(int status, JsonNode answer) {
        String message = answer.path("error").asText("HTTP " + status);
        return switch (status) {
            case 401 ->
                new CommandFailure(
                        ExitCode.UNSUPPORTED,
                        "the node at " + address.url() + " wants "
                                + (address.key().isPresent() ? "another key than the one it was shown" : "a key")
                                + ": name its file with --key-file, or its configuration with -c");
            case 403 ->
                new CommandFailure(ExitCode.UNSUPPORTED, "the node at " + address.url() + " refuses: " + message);
            case 404 -> new CommandFailure(ExitCode.FAILED, message);
            case 400, 422 -> new CommandFailure(ExitCode.USAGE, details(message, answer));
            default -> new CommandFailure(ExitCode.FAILED, message);
        };
    }

    /** The details of a refusal, one line each. */
    private static List<String> details(String message, JsonNode answer) {
        JsonNode details = answer.path("details");
        return details.size() < 2
                ? List.of(message)
                : details.valueStream()
                        .map(detail -> detail.path("path").asText() + ": "
                                + detail.path("message").asText())
                        .toList();
    }

    /** Builds a path from segments, which may contain any character. */
    public static String path(String... segments) {
        return Stream.of(segments)
                .map(segment ->
                        URLEncoder.encode(segment, StandardCharsets.UTF_8).replace("+", "%20"))
                .collect(Collectors.joining("/"));
    }

    /** Adds the query parameters that are present to a path. */
    public static String path(String path, Map<String, Optional<String>> query) {
        String text = query.entrySet().stream()
                .flatMap(field -> field.getValue().stream()
                        .map(value -> field.getKey() + "=" + URLEncoder.encode(value, StandardCharsets.UTF_8)))
                .collect(Collectors.joining("&"));
        return text.isEmpty() ? path : path + "?" + text;
    }

    @Override
    public void close() {
        http.shutdownNow();
    }
}
