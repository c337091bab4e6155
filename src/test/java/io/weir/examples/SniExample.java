package io.weir.examples;

import io.weir.LoadBalancer;
import io.weir.api.SniRoutes;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.SniRoute;
import io.weir.model.Target;
import java.util.List;

/** Routes TLS connections by their server name. Each call blocks until its change is applied. */
public final class SniExample {

    private SniExample() {}

    /** Adds, changes and removes SNI routes. Only the route for {@code *.example.com} remains at the end. */
    public static void route(LoadBalancer lb, String proxy, Endpoint one, Endpoint other) {
        Group first = new Group(List.of(Target.of(one)));
        Group both = new Group(List.of(Target.of(one, 70), Target.of(other, 30)));
        SniRoutes routes = lb.sniRoutes(proxy);
        routes.add(new SniRoute("*.example.com", first, false));
        routes.add(new SniRoute("api.example.com", first, false)); // an exact name takes precedence over a wildcard

        routes.replaceTargets("*.example.com", both);
        routes.replace(new SniRoute("api.example.com", both, true)); // now with session persistence

        lb.allSniRoutes()
                .forEach((name, all) -> all.forEach(status ->
                        System.out.println(name + " routes " + status.route().hostname())));
        routes.remove("API.example.com"); // host names are case-insensitive
    }
}
