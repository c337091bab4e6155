package io.weir.admin;

import io.javalin.http.HttpResponseException;
import io.weir.api.InterruptedWaitException;
import io.weir.config.ConfigException;
import io.weir.config.schema.Keyword;
import io.weir.engine.DataplaneException;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Endpoint;
import io.weir.model.MappedList;
import io.weir.model.Spelling;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

public final class HttpError extends RuntimeException {

    private static final long serialVersionUID = 1L;
    private static final Logger LOG = LoggerFactory.getLogger(HttpError.class);

    private final int status;
    private final transient ErrorView view;
    private final transient Map<String, String> headers;

    /** @param path the value's location, such as {@code default-target[1].weight}; empty for the whole body */
    public record Detail(String path, String message) {}

    /** The body of every response with status 400 or higher. */
    public record ErrorView(String error, String code, List<Detail> details) {}

    /**
     * @param code a machine-readable code in kebab-case
     * @param message one line that states what failed, where, and what to do
     */
    public HttpError(int status, String code, String message, List<Detail> details, Map<String, String> headers) {
        super(message, null, false, false);
        this.status = status;
        this.view = new ErrorView(message, code, List.copyOf(details));
        this.headers = Map.copyOf(headers);
    }

    public HttpError(int status, String code, String message) {
        this(status, code, message, List.of(), Map.of());
    }

    public static HttpError invalid(List<Detail> details) {
        Detail first = details.getFirst();
        String path = first.path().isEmpty() ? "" : first.path() + ": ";
        String more = details.size() == 1 ? "" : "; and " + (details.size() - 1) + " more";
        return new HttpError(422, "invalid", path + first.message() + more, details, Map.of());
    }

    public static HttpError invalid(String path, String message) {
        return invalid(List.of(new Detail(path, message)));
    }

    public static HttpError notFound(String code, String message) {
        return new HttpError(404, code, message);
    }

    public static HttpError notNow(String message) {
        return new HttpError(409, "not-now", message);
    }

    public int status() {
        return status;
    }

    public HttpError withHeader(String name, String value) {
        return new HttpError(status, view.code(), view.error(), view.details(), Map.of(name, value));
    }

    public Map<String, String> headers() {
        return headers;
    }

    public ErrorView view() {
        return view;
    }

    public static HttpError of(Throwable failed, Supplier<Snapshot> status) {
        return switch (failed) {
            case HttpError refusal -> refusal;
            case ConfigException invalid -> ConfigCodec.toHttpError(invalid);
            case CompletionException wrapped
            when wrapped.getCause() instanceof RuntimeException cause -> of(cause, status);
            case RefusedException refused -> {
                String message = refused.getMessage() + suggestion(refused, status);
                yield new HttpError(status(refused.reason()), Keyword.nameOf(refused.reason()), message);
            }
            case DataplaneException refused ->
                unavailable(
                        "dataplane", "the kernel refused the change, which will be retried: " + refused.getMessage());
            case InterruptedWaitException _ -> unavailable("stopping", "the node is shutting down");
            case HttpResponseException http ->
                new HttpError(http.getStatus(), "http-" + http.getStatus(), String.valueOf(http.getMessage()));
            default -> {
                LOG.error("the admin API failed to handle a request: {}", failed.toString(), failed);
                yield new HttpError(500, "internal", "internal error; see the node's log");
            }
        };
    }

    /** If the request named an unknown proxy or target, suggests the most similar existing name. */
    private static String suggestion(RefusedException refused, Supplier<Snapshot> status) {
        Optional<String> unknown = refused.target().map(Endpoint::toString).or(refused::proxy);
        if (unknown.isEmpty()) {
            return "";
        }
        List<ProxyStatus> proxies = status.get().proxies();
        List<String> known = MappedList.of(proxies, entry -> entry.proxy().name());
        if (refused.target().isPresent()) {
            known = proxies.stream()
                    .filter(entry ->
                            refused.proxy().map(entry.proxy().name()::equals).orElse(true))
                    .flatMap(ProxyStatus::endpoints)
                    .map(Endpoint::toString)
                    .distinct()
                    .toList();
        }
        return known.isEmpty() ? "" : "; the nearest known one is " + Spelling.nearest(unknown.get(), known);
    }

    public static HttpError unavailable(String code, String message) {
        return new HttpError(503, code, message).withHeader("Retry-After", "1");
    }

    private static int status(RefusedException.Reason reason) {
        return switch (reason) {
            case UNKNOWN_PROXY, UNKNOWN_ROUTE, UNKNOWN_INTERFACE, UNKNOWN_TARGET -> 404;
            case NOT_NOW, DUPLICATE_NAME, DUPLICATE_ROUTE, LISTENER_CONFLICT, NO_ROOM -> 409;
            case INVALID_GROUP, INVALID_ROUTE, UNSUPPORTED, UNRESOLVED_NAME -> 422;
            case NOT_CONFIGURED, BUSY, CLOSED -> 503;
        };
    }
}
