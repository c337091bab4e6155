package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.views.Views;
import io.weir.admin.views.Views.SourceRouteView;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.HeapNeed;
import io.weir.model.MappedList;
import io.weir.model.Proxy;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** The source routes of a proxy. */
final class SourceRoutes {

    private final ManagedNode node;
    private final Views views;

    SourceRoutes(ManagedNode node) {
        this.node = node;
        this.views = new Views(node.config());
    }

    List<Route> routes() {
        return List.of(
                Route.get("proxies/{name}/routes", "The source routes of a proxy")
                        .with("name", "of the proxy")
                        .answers(Shape.listOf(SourceRouteView.class))
                        .by(request -> RouteResponse.ok(routes(request.path("name")))),
                Route.post("proxies/{name}/routes", "Add a source route")
                        .with("name", "of the proxy")
                        .takes(Shape.config("SourceRoute"))
                        .creates(Shape.of(SourceRouteView.class))
                        .by(this::add),
                Route.delete("proxies/{name}/routes/{source}", "Remove a source route")
                        .with("name", "of the proxy")
                        .with("source", "prefix, address or host name; its slash may be written as %2F")
                        .by(this::remove),
                Route.put("proxies/{name}/routes/{source}/targets", "Give a source route other targets or weights")
                        .with("name", "of the proxy")
                        .with("source", "prefix, address or host name; its slash may be written as %2F")
                        .takes(Shape.config("Targets"))
                        .answers(Shape.of(SourceRouteView.class))
                        .by(this::replaceTargets));
    }

    private List<SourceRouteView> routes(String proxy) {
        return MappedList.of(ProxyRoutes.require(node, proxy).routes(), views::of);
    }

    private SourceRouteView find(String proxy, Source source) {
        ProxyStatus status = ProxyRoutes.require(node, proxy);
        return status.routes().stream()
                .filter(route -> route.route().source().equals(source))
                .findFirst()
                .map(views::of)
                .orElseThrow(() ->
                        new HttpError(404, "unknown-route", "proxy '" + proxy + "' has no route for " + source.text()));
    }

    private RouteResponse add(Request request) {
        String proxy = request.path("name");
        Proxy owner = ProxyRoutes.require(node, proxy).proxy();
        SourceRoute route = node.config().sourceRoute(request.body(), ProxyRoutes.settings(node), owner);
        ProxyRoutes.requireHeap(node, HeapNeed.of(route.group(), ProxyRoutes.settings(node)));
        node.operations().routes(proxy).add(route);
        String path = Route.API + "proxies/" + proxy + "/routes/"
                + encoded(route.source().text());
        return RouteResponse.created(find(proxy, route.source()), path);
    }

    /** Encoded as one segment of a path. */
    static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    private RouteResponse remove(Request request) {
        String proxy = request.path("name");
        ProxyRoutes.require(node, proxy);
        Source source = node.config().source(request.path("source"));
        node.operations().routes(proxy).remove(source);
        return RouteResponse.done("the route for " + source.text() + " is removed; established connections go on");
    }

    private RouteResponse replaceTargets(Request request) {
        String proxy = request.path("name");
        Source source = node.config().source(request.path("source"));
        int replaced = find(proxy, source).targets().size();
        Proxy owner = ProxyRoutes.require(node, proxy).proxy();
        node.operations().routes(proxy).replaceTargets(source, ProxyRoutes.group(node, request, owner, replaced));
        return RouteResponse.ok(find(proxy, source));
    }
}
