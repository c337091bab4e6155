package io.weir.admin.routes;

import jakarta.servlet.http.HttpServletResponse;
import java.util.Map;
import java.util.Optional;

/**
 * The response of a handler.
 *
 * @param body a view, or a {@link Stream}
 * @param subject what the request changed, for the log, if the path does not show it
 */
public record RouteResponse(int status, Object body, Map<String, String> headers, Optional<String> subject) {

    /** A streamed body, which ends when this method returns. */
    @FunctionalInterface
    public interface Stream {
        void write(HttpServletResponse response);
    }

    public static RouteResponse ok(Object body) {
        return new RouteResponse(200, body, Map.of(), Optional.empty());
    }

    RouteResponse about(String what) {
        return new RouteResponse(status, body, headers, Optional.of(what));
    }

    /** @param location path of the created resource */
    static RouteResponse created(Object body, String location) {
        return new RouteResponse(201, body, Map.of("Location", location), Optional.of("created " + location));
    }

    /** The response of an operation that has no resource to return. */
    public record Done(boolean success, String message) {}

    static RouteResponse done(String message) {
        return ok(new Done(true, message));
    }
}
