package io.weir.admin.server;

import io.javalin.http.Context;
import io.javalin.http.Header;
import io.weir.admin.HttpError;
import io.weir.admin.RefusedCalls;
import io.weir.admin.RefusedCalls.Reason;
import io.weir.admin.routes.Route;
import io.weir.admin.routes.Route.Access;
import io.weir.admin.routes.RouteTable;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Checks the key, origin and method of every request before its route is called. */
final class RequestFilter {

    private static final String ADMITTED = "route-admitted";

    private static final Set<String> READING = new TreeSet<>(Set.of("GET", "HEAD", "OPTIONS"));

    private static final int REQUESTS_PER_SECOND = 5_000;

    private static final int PREFLIGHT_MAX_AGE_SEC = 600;

    private final RequestRate rate = new RequestRate(REQUESTS_PER_SECOND, REQUESTS_PER_SECOND, System.nanoTime());

    /** A separate rate limit for unauthenticated callers, so that they cannot starve authenticated ones. */
    private final RequestRate anonymousRate =
            new RequestRate(REQUESTS_PER_SECOND, REQUESTS_PER_SECOND, System.nanoTime());

    private final RouteTable table;
    private final Authenticator authenticator;
    private final RefusedCalls refused;

    RequestFilter(RouteTable table, Authenticator authenticator, RefusedCalls refused) {
        this.refused = refused;
        this.table = table;
        this.authenticator = authenticator;
    }

    void pass(Context context) {
        Caller caller = Caller.of(context);
        // Reject X-HTTP-Method-Override. Javalin obeys this header, so a read-only caller could use it to make changes.
        if (caller.header(Header.X_HTTP_METHOD_OVERRIDE).isPresent()) {
            String message = "the header " + Header.X_HTTP_METHOD_OVERRIDE
                    + " is not supported; send the request with the intended method";
            throw new HttpError(400, "method-override", message);
        }
        String method = context.req().getMethod();
        boolean isApi = context.path().startsWith("/api");
        // Do not strip a trailing slash from API paths. Otherwise "DELETE connections/$ID" with an empty $ID would
        // become "DELETE connections", which ends all connections.
        String path = isApi ? context.path() : context.path().replaceFirst("(?<=[^/])/$", "");
        if (isApi) {
            context.header("Cache-Control", "no-store");
        }
        allowOrigin(context, caller);
        Set<String> methods = Dashboard.has(path) ? READING : table.methods(path);
        if (method.equals("OPTIONS") && !methods.isEmpty()) {
            admit(Access.ANYONE, caller);
            answerOptions(context, caller, methods);
            return;
        }
        Optional<Route> route = table.find(method, path);
        Access rights = admit(route.map(Route::access).orElse(isApi ? Access.READ : Access.ANYONE), caller);
        route.ifPresent(admitted -> context.attribute(ADMITTED, new Admission(admitted, rights)));
        if (methods.isEmpty()) {
            throw HttpError.notFound("unknown-path", "there is no such path; GET /api/v1/openapi.json lists them");
        }
        if (!methods.contains(method)) {
            String allowed = String.join(", ", methods);
            throw new HttpError(405, "method-not-allowed", method + " is not allowed for this path; use " + allowed)
                    .withHeader("Allow", allowed);
        }
    }

    private Access admit(Access access, Caller caller) {
        Access rights = authenticator.admit(access, caller);
        if (!(rights == Access.ANYONE ? anonymousRate : rate).allows(System.nanoTime())) {

            String message = "more than " + REQUESTS_PER_SECOND + " requests a second; try again";
            throw refused.refuse(Reason.TOO_MANY_REQUESTS, caller.address(), message);
        }
        return rights;
    }

    private record Admission(Route route, Access rights) {}

    static Access rights(Context context, Route route) {
        if (context.attribute(ADMITTED) instanceof Admission admission && admission.route.equals(route)) {
            return admission.rights;
        }
        throw new IllegalStateException(route.method() + " " + route.pattern() + " bypassed the request filter");
    }

    /** Sets the CORS headers. Access-Control-Allow-Credentials is not needed, because the API uses no cookies. */
    private void allowOrigin(Context context, Caller caller) {
        caller.header("Origin").filter(authenticator::isAllowed).ifPresent(origin -> {
            context.header("Access-Control-Allow-Origin", origin);
            context.header("Access-Control-Expose-Headers", "Location, Retry-After");
        });
        context.header("Vary", "Origin, Accept-Encoding");
    }

    private void answerOptions(Context context, Caller caller, Set<String> methods) {
        String allowed = String.join(", ", methods);
        context.header("Allow", allowed);
        Optional<String> origin = caller.header("Origin").filter(authenticator::isAllowed);
        if (origin.isPresent()) {
            String reading = methods.stream().filter(READING::contains).collect(Collectors.joining(", "));
            context.header("Access-Control-Allow-Methods", authenticator.mayChange(origin.get()) ? allowed : reading);
            context.header("Access-Control-Allow-Headers", "Authorization, Content-Type, X-API-Key");
            context.header("Access-Control-Max-Age", String.valueOf(PREFLIGHT_MAX_AGE_SEC));
        }
        context.status(204);
        context.skipRemainingHandlers();
    }
}
