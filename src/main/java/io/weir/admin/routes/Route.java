package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.HttpError.Detail;
import io.weir.model.Spelling;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * One operation of the API. Both the server and the OpenAPI document are generated from it.
 *
 * @param path the path in OpenAPI syntax: {@code /api/v1/proxies/{name}}
 * @param summary one line without a full stop
 * @param parameters the path and query parameters
 * @param request the shape of the request body, if there is one
 * @param status the HTTP status on success
 * @param response the shape of the response body on success
 */
public record Route(
        Method method,
        String path,
        String summary,
        Access access,
        List<Parameter> parameters,
        Optional<Shape> request,
        int status,
        Shape response,
        Handler handler) {

    public enum Method {
        GET,
        POST,
        PUT,
        DELETE
    }

    /** The access level that a route requires. Each level includes the earlier ones. */
    public enum Access {
        ANYONE,
        READ,
        /** Allows reading data that identifies clients, such as their IP addresses. */
        CLIENTS,
        WRITE
    }

    @FunctionalInterface
    public interface Handler {
        RouteResponse answer(Request request);
    }

    /** @param in where the parameter appears: {@code path} or {@code query} */
    public record Parameter(String name, String in, String meaning, Shape shape) {}

    public static final String API = "/api/v1/";

    public static Route get(String path, String summary) {
        return of(Method.GET, path, summary);
    }

    static Route post(String path, String summary) {
        return of(Method.POST, path, summary);
    }

    static Route put(String path, String summary) {
        return of(Method.PUT, path, summary);
    }

    static Route delete(String path, String summary) {
        return of(Method.DELETE, path, summary);
    }

    private static Route of(Method method, String path, String summary) {
        return new Route(
                method,
                path.startsWith("/") ? path : API + path,
                summary,
                method == Method.GET ? Access.READ : Access.WRITE,
                commonParameters(path),
                Optional.empty(),
                200,
                Shape.of(RouteResponse.Done.class),
                request -> RouteResponse.done(""));
    }

    /** Describes the path parameters that many routes share. A route adds its other parameters with {@link #with}. */
    private static List<Parameter> commonParameters(String path) {
        return Stream.of(
                        Map.entry("proxies/{name}", "the proxy's name"),
                        Map.entry("health/{proxy}", "the proxy's name"),
                        Map.entry(
                                "routes/{source}",
                                "the route's prefix, address or host name; a slash may be written as %2F"),
                        Map.entry(
                                "sni-routes/{hostname}",
                                "the route's server name, in any spelling that the configuration accepts"))
                .filter(common -> path.contains(common.getKey()))
                .map(common -> new Parameter(
                        common.getKey().replaceAll(".*\\{|}", ""), "path", common.getValue(), Shape.of(String.class)))
                .toList();
    }

    Route needs(Access other) {
        return new Route(method, path, summary, other, parameters, request, status, response, handler);
    }

    Route with(String name, String meaning) {
        return with(new Parameter(name, "path", meaning, Shape.of(String.class)));
    }

    Route query(String name, String meaning) {
        return query(name, meaning, String.class);
    }

    Route query(String name, String meaning, Class<?> type) {
        return with(new Parameter(name, "query", meaning, Shape.of(type)));
    }

    private Route with(Parameter parameter) {
        List<Parameter> more = new ArrayList<>(parameters);
        more.add(parameter);
        return new Route(method, path, summary, access, List.copyOf(more), request, status, response, handler);
    }

    Route takes(Shape shape) {
        return new Route(method, path, summary, access, parameters, Optional.of(shape), status, response, handler);
    }

    Route creates(Shape shape) {
        return new Route(method, path, summary, access, parameters, request, 201, shape, handler);
    }

    public Route answers(Shape shape) {
        return new Route(method, path, summary, access, parameters, request, status, shape, handler);
    }

    <T> Route returns(Class<T> type, Function<Request, T> view) {
        return answers(Shape.of(type)).by(call -> RouteResponse.ok(view.apply(call)));
    }

    <T> Route returnsList(Class<T> type, Function<Request, List<T>> views) {
        return answers(Shape.listOf(type)).by(call -> RouteResponse.ok(views.apply(call)));
    }

    /**
     * Makes each request reserve heap memory before the handler runs. Use this for responses that list all targets,
     * which can be large. It wraps the current handler, so set the handler with {@link #by} first.
     */
    Route withRowMemory() {
        return by(call -> {
            call.admitRows();
            return handler.answer(call);
        });
    }

    public Route by(Handler other) {
        return new Route(method, path, summary, access, parameters, request, status, response, other);
    }

    /** Returns the path in Javalin's syntax. Angle brackets let a parameter contain a slash, as in 10.0.0.0/8. */
    public String pattern() {
        return path.replace("{source}", "<source>");
    }

    boolean matches(String requested) {
        int parameter = path.indexOf('{');
        return parameter < 0
                ? requested.equals(path)
                : requested.startsWith(path.substring(0, parameter))
                        && requested.matches(path.replace("{source}", ".+").replaceAll("\\{\\w+}", "[^/]+"));
    }

    /**
     * Rejects query parameters that the route does not declare. Otherwise a misspelled filter would be ignored, and a
     * DELETE request would end all connections instead of the selected ones.
     *
     * @throws HttpError if a query parameter is unknown, empty or repeated
     */
    public void requireKnownParameters(Map<String, List<String>> query) {
        List<String> known = parameters.stream()
                .filter(parameter -> parameter.in().equals("query"))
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
