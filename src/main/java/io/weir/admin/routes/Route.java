package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.HttpError.Detail;
import io.weir.model.Spelling;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.eclipse.jetty.http.HttpMethod;

/**
 * One operation of the API. Both the server and the OpenAPI document are generated from it.
 *
 * @param path the path in OpenAPI syntax: {@code /api/v1/proxies/{name}}
 * @param summary one line without a full stop
 * @param status the HTTP status on success
 * @param handler returns an object to send as JSON, or a {@link Stream}
 */
public record Route(
        HttpMethod method,
        String path,
        String summary,
        Access access,
        List<Parameter> parameters,
        Optional<Shape> request,
        int status,
        Shape response,
        Function<Request, ?> handler) {

    /** The access level that a route requires. Each level includes the earlier ones. */
    public enum Access {
        ANYONE,
        READ,
        /** Allows reading data that identifies clients, such as their IP addresses. */
        CLIENTS,
        WRITE
    }

    public record Parameter(String name, boolean inPath, String description, Class<?> type) {}

    /** A response that the handler writes itself, piece by piece. */
    public interface Stream {
        void write(HttpServletResponse response) throws IOException, InterruptedException;
    }

    public record Done(boolean success, String message) {}

    public static final String API = "/api/v1/";
    private static final Shape DONE = Shape.of(Done.class);

    private static final List<Map.Entry<String, String>> COMMON_PARAMETERS = List.of(
            Map.entry("proxies/{name}", "the proxy's name"),
            Map.entry("health/{proxy}", "the proxy's name"),
            Map.entry("routes/{source}", "the route's prefix, address or host name; a slash may be written as %2F"),
            Map.entry(
                    "sni-routes/{hostname}",
                    "the route's server name, in any spelling that the configuration accepts"));

    public static Route get(String path, String summary) {
        return of(HttpMethod.GET, path, summary);
    }

    static Route post(String path, String summary) {
        return of(HttpMethod.POST, path, summary);
    }

    static Route put(String path, String summary) {
        return of(HttpMethod.PUT, path, summary);
    }

    static Route delete(String path, String summary) {
        return of(HttpMethod.DELETE, path, summary);
    }

    private static Route of(HttpMethod method, String path, String summary) {
        String fullPath = path.startsWith("/") ? path : API + path;
        Access access = method == HttpMethod.GET ? Access.READ : Access.WRITE;
        Route route = new Route(method, fullPath, summary, access, List.of(), Optional.empty(), 200, DONE, _ -> "");
        for (Map.Entry<String, String> common : COMMON_PARAMETERS) {
            if (path.contains(common.getKey())) {
                route = route.pathParameter(common.getKey().replaceAll(".*\\{|}", ""), common.getValue());
            }
        }
        return route;
    }

    Route needs(Access level) {
        return new Route(method, path, summary, level, parameters, request, status, response, handler);
    }

    Route pathParameter(String name, String description) {
        return with(new Parameter(name, true, description, String.class));
    }

    Route query(String name, String description) {
        return query(name, description, String.class);
    }

    Route query(String name, String description, Class<?> type) {
        return with(new Parameter(name, false, description, type));
    }

    private Route with(Parameter parameter) {
        List<Parameter> copy = new ArrayList<>(parameters);
        copy.add(parameter);
        return new Route(method, path, summary, access, List.copyOf(copy), request, status, response, handler);
    }

    Route takes(String schema) {
        return takes(new Shape.Config(schema));
    }

    Route takes(Shape shape) {
        return new Route(method, path, summary, access, parameters, Optional.of(shape), status, response, handler);
    }

    Route creates(Shape shape, Function<Request, ?> view) {
        return new Route(method, path, summary, access, parameters, request, 201, shape, view);
    }

    Route returns(Shape shape, Function<Request, ?> view) {
        return new Route(method, path, summary, access, parameters, request, status, shape, view);
    }

    public <T> Route returns(Class<T> type, Function<Request, T> view) {
        return returns(Shape.of(type), view);
    }

    <T> Route returnsList(Class<T> type, Function<Request, List<T>> views) {
        return returns(Shape.listOf(type), views);
    }

    Route performs(Function<Request, String> change) {
        return returns(DONE, call -> new Done(true, change.apply(call)));
    }

    Route streams(Class<?> event, Function<Request, Stream> stream) {
        return returns(new Shape.Events(Shape.of(event)), stream);
    }

    /**
     * Returns a copy of this route in which each request first reserves enough heap memory for a response that lists
     * all targets.
     */
    Route reservingHeap() {
        return returns(response, call -> {
            call.reserve().forAllTargets();
            return handler.apply(call);
        });
    }

    /** The path as a regex with named groups. Only the parameter "source" may contain a slash, as in 10.0.0.0/8. */
    private String pattern() {
        return path.replace("{source}", "(?<source>.+?)").replaceAll("\\{(\\w+)}", "(?<$1>[^/]+)");
    }

    /** Extracts a parameter, still percent-encoded, from a path that {@link #matches}. */
    String pathValue(String name, String requested) {
        return requested.replaceFirst(pattern() + "/?$", "${" + name + "}");
    }

    boolean matches(String requested) {
        int parameter = path.indexOf('{');
        return parameter < 0
                ? requested.equals(path)
                : requested.startsWith(path.substring(0, parameter)) && requested.matches(pattern());
    }

    /**
     * Rejects unknown, empty and repeated query parameters. Otherwise a misspelled filter would be ignored, and a
     * DELETE request would end all connections instead of the selected ones.
     */
    public void requireKnownParameters(Map<String, List<String>> query) {
        List<String> known = parameters.stream()
                .filter(parameter -> !parameter.inPath())
                .map(Parameter::name)
                .toList();
        List<Detail> errors = new ArrayList<>();
        query.forEach((name, values) -> {
            if (!known.contains(name)) {
                errors.add(new Detail("?" + name, "unknown parameter \"" + name + "\"; " + suggestion(name, known)));
            } else if (values.size() > 1) {
                errors.add(new Detail("?" + name, "is given " + values.size() + " times; give it once"));
            } else if (values.getFirst().isBlank()) {
                errors.add(new Detail("?" + name, "is empty; give it a value, or leave it out"));
            }
        });
        if (!errors.isEmpty()) {
            throw HttpError.invalid(errors);
        }
    }

    private static String suggestion(String name, List<String> known) {
        return known.isEmpty()
                ? "this path takes none"
                : "the nearest known one is \"" + Spelling.nearest(name, known) + "\"";
    }
}
