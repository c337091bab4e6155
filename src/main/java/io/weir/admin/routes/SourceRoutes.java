package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.views.Views;
import io.weir.admin.views.Views.SourceRouteView;
import io.weir.config.ConfigParts;
import io.weir.model.HeapNeed;
import io.weir.model.MappedList;
import io.weir.model.Proxy;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** HTTP routes that manage a proxy's source routes, which select targets by client address. */
record SourceRoutes(ManagedNode node) {

    List<Route> routes() {
        return List.of(
                Route.get("proxies/{name}/routes", "List a proxy's source routes")
                        .returnsList(SourceRouteView.class, request -> routes(request.path("name"))),
                Route.post("proxies/{name}/routes", "Add a source route")
                        .takes("SourceRoute")
                        .creates(Shape.of(SourceRouteView.class))
                        .by(this::add),
                Route.delete("proxies/{name}/routes/{source}", "Remove a source route")
                        .by(this::remove),
                Route.put("proxies/{name}/routes/{source}/targets", "Replace a source route's targets")
                        .takes("Targets")
                        .returns(SourceRouteView.class, this::replaceTargets));
    }

    private List<SourceRouteView> routes(String proxy) {
        return MappedList.of(node.proxy(proxy).routes(), Views::of);
    }

    private SourceRouteView find(String proxy, Source source) {
        return node.proxy(proxy).routes().stream()
                .filter(route -> route.route().source().equals(source))
                .findFirst()
                .map(Views::of)
                .orElseThrow(() ->
                        HttpError.notFound("unknown-route", "proxy '" + proxy + "' has no route for " + source.text()));
    }

    private RouteResponse add(Request request) {
        String proxy = request.path("name");
        Proxy owner = node.proxy(proxy).proxy();
        SourceRoute route = ConfigParts.sourceRoute(request.body(), node.settings(), owner);
        node.requireKnownFiles(route.group().targets().stream());
        ProxyRoutes.requireHeap(node, HeapNeed.of(route.group(), node.settings()));
        node.operations().routes(proxy).add(route);
        String path = Route.API + "proxies/" + proxy + "/routes/";
        return RouteResponse.created(
                find(proxy, route.source()), path + encoded(route.source().text()));
    }

    static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    private RouteResponse remove(Request request) {
        String proxy = request.path("name");
        node.proxy(proxy);
        Source source = ConfigParts.source(request.path("source"));
        node.operations().routes(proxy).remove(source);
        return RouteResponse.done("the route for " + source.text() + " is removed; established connections continue");
    }

    private SourceRouteView replaceTargets(Request request) {
        String proxy = request.path("name");
        Source source = ConfigParts.source(request.path("source"));
        int replaced = find(proxy, source).targets().size();
        Proxy owner = node.proxy(proxy).proxy();
        node.operations().routes(proxy).replaceTargets(source, ProxyRoutes.group(node, request, owner, replaced));
        return find(proxy, source);
    }
}
