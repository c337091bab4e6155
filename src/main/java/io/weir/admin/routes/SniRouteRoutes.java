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
                        .takes("SniRoute")
                        .creates(Shape.of(SniRouteView.class))
                        .by(this::add),
                Route.get(ONE, "Get an SNI route").returns(SniRouteView.class, this::fromPath),
                Route.put(ONE, "Replace an SNI route atomically")
                        .takes("SniRoute")
                        .returns(SniRouteView.class, this::replace),
                Route.delete(ONE, "Remove an SNI route").by(this::remove),
                Route.put(ONE + "/targets", "Replace an SNI route's targets")
                        .takes("Targets")
                        .returns(SniRouteView.class, this::replaceTargets));
    }

    private List<SniRouteView> list(Request request) {
        return MappedList.of(node.proxy(request.path("name")).sniRoutes(), Views::of);
    }

    private RouteResponse add(Request request) {
        String proxy = request.path("name");
        SniRoute route = fromBody(request);
        ProxyRoutes.requireHeap(node, HeapNeed.of(route.group(), node.settings()));
        node.operations().sniRoutes(proxy).add(route);
        return RouteResponse.created(
                find(proxy, route.hostname()), Route.API + "proxies/" + proxy + "/sni-routes/" + route.hostname());
    }

    private SniRouteView replace(Request request) {
        String hostname = fromPath(request).sniHostname();
        SniRoute route = fromBody(request);
        if (!route.hostname().equals(hostname)) {
            throw HttpError.invalid(
                    "sni-hostname",
                    "the path names " + hostname
                            + "; use the same name in the body, or add a route for the other name");
        }
        if (route.group().targets().size() > fromPath(request).targets().size()) {
            ProxyRoutes.requireHeap(node, HeapNeed.of(route.group(), node.settings()));
        }
        node.operations().sniRoutes(request.path("name")).replace(route);
        return fromPath(request);
    }

    private SniRouteView replaceTargets(Request request) {
        SniRouteView route = fromPath(request);
        Group group =
                ProxyRoutes.group(node, request, proxy(request), route.targets().size());
        node.operations().sniRoutes(request.path("name")).replaceTargets(route.sniHostname(), group);
        return fromPath(request);
    }

    private RouteResponse remove(Request request) {
        String hostname = fromPath(request).sniHostname();
        node.operations().sniRoutes(request.path("name")).remove(hostname);
        return RouteResponse.done("the route for " + hostname + " is removed; established connections continue");
    }

    private Proxy proxy(Request request) {
        return node.proxy(request.path("name")).proxy();
    }

    private SniRoute fromBody(Request request) {
        Proxy owner = proxy(request);
        SniRoute route = ConfigParts.sniRoute(request.body(), node.settings(), owner);
        node.requireKnownFiles(route.group().targets().stream());
        return route;
    }

    private SniRouteView fromPath(Request request) {
        return find(
                proxy(request).name(), ConfigCodec.checked(() -> ConfigParts.sniHostname(request.path("hostname"))));
    }

    private SniRouteView find(String proxy, String hostname) {
        return node.proxy(proxy).sniRoutes().stream()
                .filter(status -> status.route().hostname().equals(hostname))
                .findFirst()
                .map(Views::of)
                .orElseThrow(() ->
                        HttpError.notFound("unknown-route", "proxy '" + proxy + "' has no SNI route for " + hostname));
    }
}
