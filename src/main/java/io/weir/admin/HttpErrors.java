package io.weir.admin;

import io.javalin.http.HttpResponseException;
import io.weir.api.InterruptedWaitException;
import io.weir.config.schema.Keyword;
import io.weir.engine.DataplaneException;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Endpoint;
import io.weir.model.Spelling;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Converts exceptions to HTTP error responses. */
public final class HttpErrors {

    private static final Logger LOG = LoggerFactory.getLogger(HttpErrors.class);

    private HttpErrors() {}

    public static HttpError of(Exception failed, Supplier<Snapshot> status) {
        return switch (failed) {
            case HttpError refusal -> refusal;
            case CompletionException wrapped
            when wrapped.getCause() instanceof RuntimeException cause -> of(cause, status);
            case RefusedException refused ->
                new HttpError(
                        status(refused.reason()),
                        Keyword.nameOf(refused.reason()),
                        refused.getMessage() + suggestion(refused, status));
            case DataplaneException refused ->
                unavailable(
                        "dataplane", "the kernel refused the change, which will be retried: " + refused.getMessage());
            case InterruptedWaitException _ -> unavailable("stopping", "the node is shutting down");
            case HttpResponseException http ->
                new HttpError(http.getStatus(), "http-" + http.getStatus(), String.valueOf(http.getMessage()));
            default -> internalError(failed);
        };
    }

    /** If the request named an unknown proxy or target, suggests the most similar existing name. */
    private static String suggestion(RefusedException refused, Supplier<Snapshot> status) {
        Optional<String> unknown = refused.target().map(Endpoint::toString).or(refused::proxy);
        if (unknown.isEmpty()) {
            return "";
        }
        Stream<ProxyStatus> proxies = status.get().proxies().stream();
        List<String> known = refused.target().isEmpty()
                ? proxies.map(one -> one.proxy().name()).toList()
                : proxies.filter(one ->
                                refused.proxy().map(one.proxy().name()::equals).orElse(true))
                        .flatMap(ProxyStatus::endpoints)
                        .map(Endpoint::toString)
                        .distinct()
                        .toList();
        return known.isEmpty() ? "" : "; the nearest known one is " + Spelling.nearest(unknown.get(), known);
    }

    public static HttpError unavailable(String code, String message) {
        return new HttpError(503, code, message).withHeader("Retry-After", "1");
    }

    private static HttpError internalError(Exception failed) {
        LOG.error("the admin API failed to handle a request", failed);
        return new HttpError(500, "internal", "internal error; see the node's log");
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
