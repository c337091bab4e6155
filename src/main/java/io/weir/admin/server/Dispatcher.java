package io.weir.admin.server;

import io.javalin.http.Context;
import io.javalin.http.HandlerType;
import io.javalin.http.Header;
import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.RefusedCalls.Reason;
import io.weir.admin.routes.Request;
import io.weir.admin.routes.RequestMemoryLimits;
import io.weir.admin.routes.Route;
import io.weir.admin.routes.Route.Access;
import io.weir.admin.routes.RouteTable;
import io.weir.admin.server.Authenticator.Caller;
import io.weir.cluster.revision.Author;
import java.io.IOException;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks the key, origin and method of every request, and passes it to its route or to the dashboard. */
final class Dispatcher {

    private static final Logger LOG = LoggerFactory.getLogger(AdminServer.class);

    private static final Set<String> READ_METHODS = new TreeSet<>(Set.of("GET", "HEAD", "OPTIONS"));

    private static final int REQUESTS_PER_SECOND = 5_000;

    private static final int PREFLIGHT_MAX_AGE_SEC = 600;

    private final RequestRate rate = new RequestRate(REQUESTS_PER_SECOND, REQUESTS_PER_SECOND, System.nanoTime());

    /** A separate rate limit for unauthenticated callers, so that they cannot starve authenticated ones. */
    private final RequestRate anonymousRate =
            new RequestRate(REQUESTS_PER_SECOND, REQUESTS_PER_SECOND, System.nanoTime());

    private final RouteTable table;
    private final Authenticator authenticator;
    private final ManagedNode node;
    private final RequestMemoryLimits limits;

    Dispatcher(RouteTable table, Authenticator authenticator, ManagedNode node) {
        this.table = table;
        this.authenticator = authenticator;
        this.node = node;
        this.limits = new RequestMemoryLimits(node.operations()::status);
    }

    void handle(Context context) {
        try {
            dispatch(context);
        } catch (RuntimeException | Error failed) { // Javalin would neither log nor explain a java.lang.Error
            HttpError error = HttpError.of(failed, node.operations()::status);
            error.headers().forEach(context::header);
            ResponseBody.send(context.status(error.status()), error.view());
        }
        context.skipRemainingHandlers(); // Javalin's own router has no routes, and would answer 404
    }

    private void dispatch(Context context) {
        Caller caller = Caller.of(context);
        // Refuse this header: it would let Javalin use a different HTTP method from the one that Weir authorized.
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
        Optional<DashboardFile> file = DashboardFile.find(path);
        Set<String> methods = file.isPresent() ? READ_METHODS : table.methods(path);
        if (method.equals("OPTIONS") && !methods.isEmpty()) {
            authorize(Access.ANYONE, caller);
            serveOptions(context, caller, methods);
            return;
        }
        Optional<Route> route = table.find(method, path);
        Access rights = authorize(route.map(Route::access).orElse(isApi ? Access.READ : Access.ANYONE), caller);
        if (methods.isEmpty()) {
            throw HttpError.notFound("unknown-path", "there is no such path; GET /api/v1/openapi.json lists them");
        }
        if (!methods.contains(method)) {
            String allowed = String.join(", ", methods);
            throw new HttpError(405, "method-not-allowed", method + " is not allowed for this path; use " + allowed)
                    .withHeader("Allow", allowed);
        }
        file.ifPresent(found -> found.serve(context));
        route.ifPresent(found -> serve(context, found, rights));
    }

    private Access authorize(Access access, Caller caller) {
        Access rights = authenticator.authorize(access, caller);
        if (!(rights == Access.ANYONE ? anonymousRate : rate).tryAcquire(System.nanoTime())) {

            String message = "more than " + REQUESTS_PER_SECOND + " requests a second; try again";
            throw node.refused().refuse(Reason.TOO_MANY_REQUESTS, caller.address(), message);
        }
        return rights;
    }

    private void serve(Context context, Route route, Access rights) {
        try (RequestMemoryLimits.Reservation memory = limits.new Reservation()) {
            Request request = new Request(context, route, rights, memory);
            route.requireKnownParameters(request.query());
            if (route.request().isEmpty()) {
                request.requireNoBody();
            }
            Object body = route.access() == Access.WRITE
                    ? applyChange(route, request)
                    : route.handler().apply(request);
            if (!(body instanceof Route.Stream stream)) {
                ResponseBody.send(context.status(route.status()), body);
            } else if (context.method() != HandlerType.HEAD) {
                stream.write(context.res());
            }
        } catch (IOException disconnected) {
            // The client disconnected or timed out.
        } catch (InterruptedException stopped) {
            Thread.currentThread().interrupt();
        }
    }

    private static Object applyChange(Route route, Request request) {
        Object body = Author.as(request.author(), () -> route.handler().apply(request));
        Context context = request.context();
        String subject = request.logSubject().map(text -> ": " + text).orElse("");
        LOG.info("admin API: {} {} by {}{}", route.method(), context.path(), context.ip(), subject);
        return body;
    }

    /** Sets the CORS headers. Access-Control-Allow-Credentials is not needed, because the API uses no cookies. */
    private void allowOrigin(Context context, Caller caller) {
        caller.header("Origin").filter(authenticator::isAllowed).ifPresent(origin -> {
            context.header("Access-Control-Allow-Origin", origin);
            context.header("Access-Control-Expose-Headers", "Location, Retry-After");
        });
        context.header("Vary", "Origin, Accept-Encoding");
    }

    private void serveOptions(Context context, Caller caller, Set<String> methods) {
        String allowed = String.join(", ", methods);
        context.header("Allow", allowed);
        Optional<String> origin = caller.header("Origin").filter(authenticator::isAllowed);
        if (origin.isPresent()) {
            String readOnly = methods.stream().filter(READ_METHODS::contains).collect(Collectors.joining(", "));
            context.header("Access-Control-Allow-Methods", authenticator.mayChange(origin.get()) ? allowed : readOnly);
            context.header("Access-Control-Allow-Headers", "Authorization, Content-Type, X-API-Key");
            context.header("Access-Control-Max-Age", String.valueOf(PREFLIGHT_MAX_AGE_SEC));
        }
        context.status(204);
    }
}
