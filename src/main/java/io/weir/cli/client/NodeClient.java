package io.weir.cli.client;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.weir.admin.HttpError.ErrorView;
import io.weir.admin.routes.ConnectionRoutes.ConnectionView;
import io.weir.admin.routes.StatusRoutes.ReadyView;
import io.weir.cli.CliJson;
import io.weir.cli.CommandFailure;
import io.weir.cli.ConnectionParser;
import io.weir.cli.ViewReader;
import java.io.BufferedInputStream;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * Calls the admin API of a node. Every method throws {@link CommandFailure} if the request fails. This class uses
 * {@link HttpURLConnection}, because Java's newer HTTP client would make each command a third slower.
 */
public final class NodeClient {

    private static final String API = "/api/v1/";
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);

    /** Long enough for a request that waits for the slowest possible health check. */
    static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(75);

    private static final int PREFIX_BYTES = 256;

    private final NodeAddress address;
    private final FrozenNodeDetector detector;
    private final Optional<SSLSocketFactory> tls;

    public NodeClient(NodeAddress address) {
        this(address, FrozenNodeDetector.DEFAULT);
    }

    NodeClient(NodeAddress address, FrozenNodeDetector detector) {
        this.detector = detector;
        address.disabledReason().ifPresent(reason -> {
            throw CommandFailure.unreachable(reason);
        });
        this.address = address;
        this.tls = address.trust().map(SSLContext::getSocketFactory);
    }

    public NodeAddress address() {
        return address;
    }

    /** @param path the part of the URL after {@code /api/v1/} */
    public JsonNode get(String path) {
        return send("GET", path).json();
    }

    public <T extends Record> T get(String path, Class<T> view) {
        return ViewReader.read(get(path), view);
    }

    public Optional<JsonNode> find(String path) {
        Response response = send("GET", path);
        return response.isNotFound() ? Optional.empty() : Optional.of(response.json());
    }

    public JsonNode post(String path) {
        return send("POST", path).json();
    }

    public JsonNode post(String path, Map<String, ?> body) {
        return send("POST", path, body).json();
    }

    public JsonNode put(String path) {
        return send("PUT", path).json();
    }

    public JsonNode delete(String path) {
        return send("DELETE", path).json();
    }

    public Response send(String method, String path) {
        return send(method, path, null);
    }

    public Response send(String method, String path, @Nullable Map<String, ?> body) {
        return join(start(!method.equals("GET"), () -> receive(open(method, API + path, body), _ -> {})));
    }

    public Pending getAsync(String path) {
        return new Pending(API + path);
    }

    /** Sends a GET, and parses the response on another thread as it arrives. The supplier waits for the result. */
    public <T> Supplier<T> getAsync(String path, CliJson.Decoder<T> decoder) {
        CompletableFuture<T> result = start(false, () -> {
            HttpURLConnection http = open("GET", API + path, null);
            try {
                return CliJson.read(body(http), decoder);
            } catch (JsonProcessingException notJson) {
                throw notJsonError(http.getResponseCode());
            }
        });
        return () -> join(result);
    }

    public <T extends Record> Supplier<T> getAsync(String path, Class<T> view) {
        return getAsync(path, parser -> ViewReader.parse(parser, view));
    }

    private InputStream body(HttpURLConnection http) throws IOException {
        if (http.getResponseCode() >= 400) {
            throw receive(http, _ -> {}).toFailure();
        }
        return http.getInputStream();
    }

    /** Runs a request on another thread. The future fails if the node stops answering liveness probes. */
    private <T> CompletableFuture<T> start(boolean isChange, Callable<T> request) {
        CompletableFuture<T> result = new CompletableFuture<>();
        Thread sender = Thread.ofPlatform().daemon().start(() -> {
            try {
                result.complete(request.call());
            } catch (Throwable failed) {
                result.completeExceptionally(failed);
            }
        });
        detector.watch(sender, this::probeTimesOut, () -> result.completeExceptionally(frozen(isChange)));
        return result;
    }

    private <T> T join(CompletableFuture<T> request) {
        try {
            return request.get();
        } catch (ExecutionException failed) {
            if (failed.getCause() instanceof IOException cause) {
                throw address.unreachable(address.reason(cause), cause);
            }
            throw failed.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(failed);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw CommandFailure.failed("interrupted before the node responded", interrupted);
        }
    }

    public final class Pending {
        private final CompletableFuture<byte[]> prefix = new CompletableFuture<>();
        private final CompletableFuture<Response> response;

        private Pending(String path) {
            this.response = start(false, () -> receive(open("GET", path, null), prefix::complete));
            response.whenComplete((_, _) -> prefix.complete(new byte[0]));
        }

        public Response await() {
            return join(response);
        }

        /** Returns a top-level string field of the JSON response, if possible without waiting for the whole body. */
        public Optional<String> peek(String field) {
            return CliJson.peek(prefix.join(), field).or(() -> CliJson.peek(await().body, field));
        }
    }

    /** A complete response. The methods that read its body throw if the node has refused the request. */
    public final class Response {
        private final int status;
        private final byte[] body;

        private Response(int status, byte[] body) {
            this.status = status;
            this.body = body;
        }

        public boolean isNotFound() {
            return status == 404;
        }

        public JsonNode json() {
            if (status >= 400) {
                throw toFailure();
            }
            return parsed();
        }

        /**
         * Returns the JSON body, or empty if the request failed with the given error code. Throws for any other error.
         */
        public Optional<JsonNode> jsonUnless(String code) {
            return status >= 400 && error().code().equals(code) ? Optional.empty() : Optional.of(json());
        }

        public List<ConnectionView> connections() {
            if (status >= 400) {
                throw toFailure();
            }
            try {
                return ConnectionParser.page(body);
            } catch (IOException notJson) {
                throw notJsonError(status);
            }
        }

        private JsonNode parsed() {
            if (status == 401 && body.length == 0) {
                return MissingNode.getInstance(); // HttpURLConnection discards the body of a 401 in streaming mode
            }
            try {
                return CliJson.read(body);
            } catch (IOException notJson) {
                throw notJsonError(status);
            }
        }

        private ErrorView error() {
            return ViewReader.read(parsed(), ErrorView.class);
        }

        private CommandFailure toFailure() {
            return address.toFailure(status, error());
        }
    }

    /**
     * Sends a POST, and passes each server-sent event's data to {@code reader}. The reader returns false to stop.
     *
     * @return true if the reader stopped; false if the stream ended
     */
    public boolean stream(String path, Predicate<JsonNode> reader) {
        return join(start(false, () -> readEvents(path, reader)));
    }

    private boolean readEvents(String path, Predicate<JsonNode> reader) throws IOException {
        HttpURLConnection http = open("POST", API + path, null);
        BufferedReader lines = new BufferedReader(new InputStreamReader(body(http), StandardCharsets.UTF_8));
        try {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                if (line.startsWith("data:")
                        && !reader.test(
                                CliJson.read(line.substring("data:".length()).getBytes(StandardCharsets.UTF_8)))) {
                    return true;
                }
            }
            return false;
        } catch (IOException disconnected) {
            return false;
        } finally {
            http.disconnect();
        }
    }

    /** This request needs no API key. */
    public ReadyView ready() {
        Response response = new Pending("/ready").await();
        if (response.status != 200) {
            ErrorView error = response.error();
            if (!error.code().equals("not-ready")) {
                throw response.toFailure();
            }
            return new ReadyView(false, error.error());
        }
        ReadyView ready = ViewReader.read(response.json(), ReadyView.class);
        if (!ready.ready()) {
            throw notWeir("its response does not report readiness");
        }
        return ready;
    }

    private boolean probeTimesOut(Duration timeout) {
        try {
            HttpURLConnection http = request("GET", "/health", 0);
            http.setConnectTimeout((int) timeout.toMillis());
            http.setReadTimeout((int) timeout.toMillis());
            http.getResponseCode();
            http.disconnect();
            return false;
        } catch (IOException failed) {
            // Only a timeout shows that the node is frozen. A refused connection may just mean that a reload is moving
            // the API to another address.
            return failed instanceof SocketTimeoutException;
        }
    }

    private CommandFailure frozen(boolean isChange) {
        return CommandFailure.unreachable("the node at " + address
                + " accepted the connection but does not respond: its process is stopped or hangs; see its log, or restart it"
                + (isChange ? ". The request may still take effect when the node resumes" : ""));
    }

    private HttpURLConnection open(String method, String path, @Nullable Map<String, ?> body) throws IOException {
        byte[] content = body == null ? new byte[0] : CliJson.write(body).getBytes(StandardCharsets.UTF_8);
        HttpURLConnection http = request(method, path, content.length);
        try {
            http.connect();
        } catch (SocketTimeoutException timedOut) { // report a connect timeout differently from a read timeout
            throw address.unreachable(
                    "no response within " + CONNECT_TIMEOUT.toSeconds() + " s; is the host up?", timedOut);
        }
        if (http.getDoOutput()) {
            try (OutputStream out = http.getOutputStream()) {
                out.write(content);
            }
        }
        return http;
    }

    private Response receive(HttpURLConnection http, Consumer<byte[]> prefix) throws IOException {
        int status = http.getResponseCode();
        try (InputStream in = status < 400 ? http.getInputStream() : http.getErrorStream()) {
            InputStream buffered = new BufferedInputStream(in == null ? InputStream.nullInputStream() : in);
            buffered.mark(PREFIX_BYTES);
            prefix.accept(buffered.readNBytes(PREFIX_BYTES));
            buffered.reset();
            return new Response(status, buffered.readAllBytes());
        }
    }

    private HttpURLConnection request(String method, String path, int length) throws IOException {
        HttpURLConnection http =
                (HttpURLConnection) URI.create(address.url() + path).toURL().openConnection(Proxy.NO_PROXY);
        if (http instanceof HttpsURLConnection https) {
            tls.ifPresent(https::setSSLSocketFactory);
        }
        http.setRequestMethod(method);
        http.setInstanceFollowRedirects(false);
        http.setConnectTimeout((int) CONNECT_TIMEOUT.toMillis());
        http.setReadTimeout((int) RESPONSE_TIMEOUT.toMillis());
        address.key().ifPresent(key -> http.setRequestProperty("X-API-Key", key));
        if (!method.equals("GET")) {
            http.setDoOutput(true);
            String user = System.getenv().getOrDefault("SUDO_USER", System.getProperty("user.name"));
            http.setRequestProperty("X-Weir-User", user.replaceAll("[^!-~]", "?"));
            // Without a fixed content length, Java resends the request if the connection breaks, and the node could
            // execute it twice.
            http.setFixedLengthStreamingMode(length);
            http.setRequestProperty("Content-Type", "application/json");
        }
        return http;
    }

    private CommandFailure notJsonError(int status) {
        return notWeir("HTTP " + status + " without JSON");
    }

    private CommandFailure notWeir(String reason) {
        return CommandFailure.unreachable(
                "the server at " + address + " is not a Weir node (" + reason + "): name the node with --url or -c");
    }

    public static String path(String... segments) {
        return Stream.of(segments)
                .map(segment ->
                        URLEncoder.encode(segment, StandardCharsets.UTF_8).replace("+", "%20"))
                .collect(Collectors.joining("/"));
    }
}
