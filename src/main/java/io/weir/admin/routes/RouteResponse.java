package io.weir.admin.routes;

import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;

/**
 * The response of a handler.
 *
 * @param body a record to send as JSON, or a {@link Stream}
 * @param subject a description of the change for the log; empty if the request's path already describes it
 */
public record RouteResponse(int status, Object body, Map<String, String> headers, Optional<String> subject) {

    /** A streamed response body. The body ends when {@link #write} returns. */
    @FunctionalInterface
    public interface Stream {
        void write(HttpServletResponse response) throws IOException, InterruptedException;
    }

    static RouteResponse ok(Object body) {
        return new RouteResponse(200, body, Map.of(), Optional.empty());
    }

    RouteResponse about(String what) {
        return new RouteResponse(status, body, headers, Optional.of(what));
    }

    static RouteResponse created(Object body, String location) {
        return new RouteResponse(201, body, Map.of("Location", location), Optional.of("created " + location));
    }

    /** The response of an operation that has no resource to return. */
    public record Done(boolean success, String message) {}

    static RouteResponse done(String message) {
        return ok(new Done(true, message));
    }
}
