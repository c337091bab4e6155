package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.views.Views;
import io.weir.admin.views.Views.ProxyView;
import io.weir.admin.views.Views.SniRouteView;
import io.weir.admin.views.Views.SourceRouteView;
import io.weir.api.Proxies;
import io.weir.config.ConfigParts;
import io.weir.config.setup.BackendDraft;
import io.weir.config.setup.TunnelPath;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Desired;
import io.weir.model.Group;
import io.weir.model.Heap;
import io.weir.model.HeapNeed;
import io.weir.model.MappedList;
import io.weir.model.Proxy;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import io.weir.model.Target;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;

/** HTTP routes that manage proxies, including their source routes and SNI routes. */
public record ProxyRoutes(ManagedNode node) {

    private static final String SOURCE_ROUTES = "proxies/{name}/routes";
    private static final String SNI_ROUTES = "proxies/{name}/sni-routes";
    private static final String SNI_ROUTE = SNI_ROUTES + "/{hostname}";

    List<Route> forProxies() {
        Proxies proxies = node.operations().proxies();
        return List.of(
                Route.get("proxies", "List the proxies in configuration order")
                        .returnsList(ProxyView.class, _ -> MappedList.of(proxies.list(), Views::of)),
                Route.post("proxies", "Add a proxy").takes("Proxy").creates(Shape.of(ProxyView.class), this::add),
                Route.get("proxies/{name}", "Get a proxy")
                        .returns(ProxyView.class, request -> Views.of(status(request))),
                Route.get(
                                "proxies/{name}/backend",
                                "Get the setup of a Linux backend for direct server return; 409 in other modes")
                        .returns(BackendView.class, this::backend),
                Route.delete("proxies/{name}", "Remove a proxy; its established connections continue")
                        .performs(this::remove),
                Route.put("proxies/{name}/targets", "Replace a proxy's default targets")
                        .takes("Targets")
                        .returns(ProxyView.class, this::replaceTargets),
                Route.put("proxies/{name}/weights/{target}", "Change the weight of one target")
                        .pathParameter("target", "the target's destination as the API lists it, or its :name")
                        .query("weight", "0 to " + Target.MAX_WEIGHT, int.class)
                        .query("source", "the source route that has the target")
                        .query("sni-hostname", "the SNI route that has the target")
                        .returns(ProxyView.class, this::setWeight));
    }

    /**
     * @param commands shell commands that prepare a backend server for this proxy, to be run there as root
     * @param unit a systemd unit that runs the commands at each boot
     */
    public record BackendView(String unitName, String unit, List<String> commands) {}

    private BackendView backend(Request request) {
        Proxy proxy = status(request).proxy();
        BackendDraft draft = BackendDraft.of(proxy, TunnelPath.fromThisHost(proxy, node.settings()))
                .orElseThrow(() -> HttpError.notNow(BackendDraft.notDsrMessage(proxy.name())));
        draft.missingSendersError().ifPresent(message -> {
            throw HttpError.notNow(message);
        });
        return new BackendView(draft.unitName(), draft.unit(), draft.commands());
    }

    private ProxyStatus status(Request request) {
        return node.proxy(request.path("name"));
    }

    private ProxyView add(Request request) {
        Proxy proxy = ConfigParts.proxy(request.body(), node.settings());
        node.requireKnownFiles(proxy.targets());
        requireHeap(HeapNeed.of(proxy, node.settings()));
        node.operations().proxies().add(proxy);
        return request.created(Views.of(node.proxy(proxy.name())), "proxies/" + proxy.name());
    }

    private String remove(Request request) {
        String name = request.path("name");
        node.operations().proxies().remove(name);
        return "proxy '" + name + "' is removed; its established connections continue";
    }

    private ProxyView setWeight(Request request) {
        String name = status(request).proxy().name();
        Optional<Source> source = request.query("source").map(ConfigParts::source);
        Optional<String> hostname = request.query("sni-hostname").map(ConfigParts::sniHostname);
        if (source.isPresent() && hostname.isPresent()) {
            throw HttpError.invalid("?source", "write either source or sni-hostname");
        }
        int weight = request.intQuery("weight", 0, Target.MAX_WEIGHT)
                .orElseThrow(() -> HttpError.invalid("?weight", "is missing"));
        node.weights().set(name, source, hostname, request.path("target"), weight);
        return Views.of(status(request));
    }

    private ProxyView replaceTargets(Request request) {
        Proxy proxy = status(request).proxy();
        Group group = parseGroup(request, proxy.defaultGroup().targets().size());
        node.operations().proxies().replaceTargets(proxy.name(), group);
        return Views.of(status(request));
    }

    List<Route> forSourceRoutes() {
        return List.of(
                Route.get(SOURCE_ROUTES, "List a proxy's source routes")
                        .returnsList(
                                SourceRouteView.class,
                                request -> MappedList.of(status(request).routes(), Views::of)),
                Route.post(SOURCE_ROUTES, "Add a source route")
                        .takes("SourceRoute")
                        .creates(Shape.of(SourceRouteView.class), this::addSourceRoute),
                Route.delete(SOURCE_ROUTES + "/{source}", "Remove a source route")
                        .performs(this::removeSourceRoute),
                Route.put(SOURCE_ROUTES + "/{source}/targets", "Replace a source route's targets")
                        .takes("Targets")
                        .returns(SourceRouteView.class, this::replaceSourceTargets));
    }

    private SourceRouteView sourceRoute(String proxy, Source source) {
        return node.proxy(proxy).routes().stream()
                .filter(route -> route.route().source().equals(source))
                .findFirst()
                .map(Views::of)
                .orElseThrow(() -> unknownRoute(proxy, "route for " + source.text()));
    }

    private SourceRouteView addSourceRoute(Request request) {
        Proxy proxy = status(request).proxy();
        SourceRoute route = ConfigParts.sourceRoute(request.body(), node.settings(), proxy);
        requireAcceptable(route.group(), 0);
        node.operations().routes(proxy.name()).add(route);
        SourceRouteView view = sourceRoute(proxy.name(), route.source());
        return request.created(view, "proxies/" + proxy.name() + "/routes/" + encoded(view.source()));
    }

    private String removeSourceRoute(Request request) {
        String proxy = status(request).proxy().name();
        Source source = ConfigParts.source(request.path("source"));
        node.operations().routes(proxy).remove(source);
        return "the route for " + source.text() + " is removed; established connections continue";
    }

    private SourceRouteView replaceSourceTargets(Request request) {
        String proxy = request.path("name");
        Source source = ConfigParts.source(request.path("source"));
        Group group = parseGroup(request, sourceRoute(proxy, source).targets().size());
        node.operations().routes(proxy).replaceTargets(source, group);
        return sourceRoute(proxy, source);
    }

    List<Route> forSniRoutes() {
        return List.of(
                Route.get(SNI_ROUTES, "List a proxy's SNI routes")
                        .returnsList(
                                SniRouteView.class,
                                request -> MappedList.of(status(request).sniRoutes(), Views::of)),
                Route.post(SNI_ROUTES, "Add an SNI route")
                        .takes("SniRoute")
                        .creates(Shape.of(SniRouteView.class), this::addSniRoute),
                Route.get(SNI_ROUTE, "Get an SNI route").returns(SniRouteView.class, this::sniRoute),
                Route.put(SNI_ROUTE, "Replace an SNI route atomically")
                        .takes("SniRoute")
                        .returns(SniRouteView.class, this::replaceSniRoute),
                Route.delete(SNI_ROUTE, "Remove an SNI route").performs(this::removeSniRoute),
                Route.put(SNI_ROUTE + "/targets", "Replace an SNI route's targets")
                        .takes("Targets")
                        .returns(SniRouteView.class, this::replaceSniTargets));
    }

    private SniRouteView sniRoute(Request request) {
        return sniRoute(status(request), ConfigParts.sniHostname(request.path("hostname")));
    }

    private static SniRouteView sniRoute(ProxyStatus status, String hostname) {
        return status.sniRoutes().stream()
                .filter(route -> route.route().hostname().equals(hostname))
                .findFirst()
                .map(Views::of)
                .orElseThrow(() -> unknownRoute(status.proxy().name(), "SNI route for " + hostname));
    }

    private SniRouteView addSniRoute(Request request) {
        Proxy proxy = status(request).proxy();
        SniRoute route = ConfigParts.sniRoute(request.body(), node.settings(), proxy);
        requireAcceptable(route.group(), 0);
        node.operations().sniRoutes(proxy.name()).add(route);
        SniRouteView view = sniRoute(status(request), route.hostname());
        return request.created(view, "proxies/" + proxy.name() + "/sni-routes/" + route.hostname());
    }

    private SniRouteView replaceSniRoute(Request request) {
        String hostname = sniRoute(request).sniHostname();
        Proxy proxy = status(request).proxy();
        SniRoute route = ConfigParts.sniRoute(request.body(), node.settings(), proxy);
        if (!route.hostname().equals(hostname)) {
            String advice = "use the same name in the body, or add a route for the other name";
            throw HttpError.invalid("sni-hostname", "the path names " + hostname + "; " + advice);
        }
        requireAcceptable(route.group(), sniRoute(request).targets().size());
        node.operations().sniRoutes(proxy.name()).replace(route);
        return sniRoute(request);
    }

    private SniRouteView replaceSniTargets(Request request) {
        SniRouteView route = sniRoute(request);
        Group group = parseGroup(request, route.targets().size());
        node.operations().sniRoutes(request.path("name")).replaceTargets(route.sniHostname(), group);
        return sniRoute(request);
    }

    private String removeSniRoute(Request request) {
        String hostname = sniRoute(request).sniHostname();
        node.operations().sniRoutes(request.path("name")).remove(hostname);
        return "the route for " + hostname + " is removed; established connections continue";
    }

    private static HttpError unknownRoute(String proxy, String route) {
        return HttpError.notFound("unknown-route", "proxy '" + proxy + "' has no " + route);
    }

    static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    private Group parseGroup(Request request, int replacedTargets) {
        Proxy owner = status(request).proxy();
        Group group = ConfigParts.group(request.body(), node.settings(), owner);
        requireAcceptable(group, replacedTargets);
        return group;
    }

    private void requireAcceptable(Group group, int replacedTargets) {
        node.requireKnownFiles(group.targets().stream());
        if (group.targets().size() > replacedTargets) {
            requireHeap(HeapNeed.of(group, node.settings()));
        }
    }

    /** Rejects a change if the enlarged configuration would not fit into the heap. */
    private void requireHeap(long additionalBytes) {
        Optional<Desired> running = node.operations().status().desired();
        running.flatMap(desired -> HeapNeed.shortage(desired, additionalBytes, Heap.LIMIT))
                .ifPresent(message -> {
                    throw new HttpError(409, "no-room", message);
                });
    }
}
