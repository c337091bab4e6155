package io.weir.admin.routes;

import io.weir.admin.ConfigCodec;
import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.views.Views;
import io.weir.admin.views.Views.SniRouteView;
import io.weir.config.ConfigParts;
import io.weir.model.Group;
import io.weir.model.HeapNeed;
import io.weir.model.MappedList;
import io.weir.model.Proxy;
import io.weir.model.SniRoute;
import java.util.List;

/** HTTP routes that manage a proxy's SNI routes, which select targets by TLS server name. */
record SniRouteRoutes(ManagedNode node) {

    private static final String ALL = "proxies/{name}/sni-routes";
    private static final String ONE = ALL + "/{hostname}";

    List<Route> routes() {

        return List.of(
                Route.get(ALL, "List a proxy's SNI routes").returnsList(SniRouteView.class, this::list),
                Route.post(ALL, "Add an SNI route")
                        .takes(Shape.config("SniRoute"))
                        .creates(Shape.of(SniRouteView.class))
                        .by(this::add),
                Route.get(ONE, "Get an SNI route").returns(SniRouteView.class, request -> addressed(request)),
                Route.put(ONE, "Replace an SNI route atomically")
                        .takes(Shape.config("SniRoute"))
                        .returns(SniRouteView.class, this::replace),
                Route.delete(ONE, "Remove an SNI route").by(this::remove),
                Route.put(ONE + "/targets", "Replace an SNI route's targets")
                        .takes(Shape.config("Targets"))
                        .returns(SniRouteView.class, this::replaceTargets));
    }

    private List<SniRouteView> list(Request request) {
        return MappedList.of(node.proxy(request.path("name")).sniRoutes(), Views::of);
    }

    private RouteResponse add(Request request) {
        String proxy = request.path("name");
        SniRoute route = sent(request);
        ProxyRoutes.requireHeap(node, HeapNeed.of(route.group(), node.settings()));
        node.operations().sniRoutes(proxy).add(route);
        return RouteResponse.created(
                find(proxy, route.hostname()), Route.API + "proxies/" + proxy + "/sni-routes/" + route.hostname());
    }

    private SniRouteView replace(Request request) {
        String hostname = addressed(request).sniHostname();
        SniRoute route = sent(request);
        if (!route.hostname().equals(hostname)) {
            throw HttpError.invalid(
                    "sni-hostname",
                    "the path names " + hostname
                            + "; use the same name in the body, or add a route for the other name");
        }
        if (route.group().targets().size() > addressed(request).targets().size()) {
            ProxyRoutes.requireHeap(node, HeapNeed.of(route.group(), node.settings()));
        }
        node.operations().sniRoutes(request.path("name")).replace(route);
        return addressed(request);
    }

    private SniRouteView replaceTargets(Request request) {
        SniRouteView route = addressed(request);
        Group group =
                ProxyRoutes.group(node, request, proxy(request), route.targets().size());
        node.operations().sniRoutes(request.path("name")).replaceTargets(route.sniHostname(), group);
        return addressed(request);
    }

    private RouteResponse remove(Request request) {
        String hostname = addressed(request).sniHostname();
        node.operations().sniRoutes(request.path("name")).remove(hostname);
        return RouteResponse.done("the route for " + hostname + " is removed; established connections continue");
    }

    private Proxy proxy(Request request) {
        return node.proxy(request.path("name")).proxy();
    }

    private SniRoute sent(Request request) {
        Proxy owner = proxy(request);
        SniRoute route = ConfigParts.sniRoute(request.body(), node.settings(), owner);
        node.requireKnownFiles(route.group().targets().stream());
        return route;
    }

    /** Finds the SNI route that the request's URL refers to. */
    private SniRouteView addressed(Request request) {
        return find(proxy(request).name(), ConfigCodec.sniHostname(request.path("hostname")));
    }

    private SniRouteView find(String proxy, String hostname) {
        return node.proxy(proxy).sniRoutes().stream()
                .filter(status -> status.route().hostname().equals(hostname))
                .findFirst()
                .map(Views::of)
                .orElseThrow(() ->
                        new HttpError(404, "unknown-route", "proxy '" + proxy + "' has no SNI route for " + hostname));
    }
}
