package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.views.Views;
import io.weir.admin.views.Views.ProxyView;
import io.weir.api.Proxies;
import io.weir.config.ConfigParts;
import io.weir.config.setup.BackendDraft;
import io.weir.config.setup.TunnelPath;
import io.weir.model.Desired;
import io.weir.model.Group;
import io.weir.model.Heap;
import io.weir.model.HeapNeed;
import io.weir.model.MappedList;
import io.weir.model.Proxy;
import io.weir.model.SourceRoute.Source;
import io.weir.model.Target;
import java.util.List;
import java.util.Optional;

record ProxyRoutes(ManagedNode node) {

    List<Route> routes() {
        Proxies proxies = node.operations().proxies();
        return List.of(
                Route.get("proxies", "List the proxies in configuration order")
                        .returnsList(ProxyView.class, _ -> MappedList.of(proxies.list(), Views::of)),
                Route.post("proxies", "Add a proxy")
                        .takes("Proxy")
                        .creates(Shape.of(ProxyView.class))
                        .by(this::add),
                Route.get("proxies/{name}", "Get a proxy")
                        .returns(ProxyView.class, request -> find(request.path("name"))),
                Route.get(
                                "proxies/{name}/backend",
                                "Get the setup of a Linux backend for direct server return; 409 in other modes")
                        .returns(BackendView.class, request -> backend(request.path("name"))),
                Route.delete("proxies/{name}", "Remove a proxy; its established connections continue")
                        .by(this::remove),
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
    record BackendView(String unitName, String unit, List<String> commands) {}

    private BackendView backend(String name) {
        Proxy proxy = node.proxy(name).proxy();
        BackendDraft draft = BackendDraft.of(proxy, TunnelPath.fromThisHost(proxy, node.settings()))
                .orElseThrow(() -> HttpError.notNow(BackendDraft.notDsrMessage(name)));
        draft.missingSendersError().ifPresent(message -> {
            throw HttpError.notNow(message);
        });
        return new BackendView(draft.unitName(), draft.unit(), draft.commands());
    }

    private ProxyView find(String name) {
        return Views.of(node.proxy(name));
    }

    private RouteResponse add(Request request) {
        Proxy proxy = ConfigParts.proxy(request.body(), node.settings());
        node.requireKnownFiles(proxy.targets());
        requireHeap(node, HeapNeed.of(proxy, node.settings()));
        node.operations().proxies().add(proxy);
        return RouteResponse.created(find(proxy.name()), Route.API + "proxies/" + proxy.name());
    }

    private RouteResponse remove(Request request) {
        String name = request.path("name");
        node.operations().proxies().remove(name);
        return RouteResponse.done("proxy '" + name + "' is removed; its established connections continue");
    }

    private ProxyView setWeight(Request request) {
        String name = request.path("name");
        node.proxy(name);
        Optional<Source> source = request.query("source").map(ConfigParts::source);
        Optional<String> hostname = request.query("sni-hostname").map(ConfigParts::sniHostname);
        if (source.isPresent() && hostname.isPresent()) {
            throw HttpError.invalid("?source", "write either source or sni-hostname");
        }
        int weight = request.wholeQuery("weight", 0, Target.MAX_WEIGHT)
                .orElseThrow(() -> HttpError.invalid("?weight", "is missing"));
        node.weights().set(name, source, hostname, request.path("target"), weight);
        return find(name);
    }

    private ProxyView replaceTargets(Request request) {
        String name = request.path("name");
        Proxy owner = node.proxy(name).proxy();
        int replaced = owner.defaultGroup().targets().size();
        node.operations().proxies().replaceTargets(name, group(node, request, owner, replaced));
        return find(name);
    }

    /** Parses the targets in the request body. {@code replaced} is the number of existing targets that they replace. */
    static Group group(ManagedNode node, Request request, Proxy owner, int replaced) {
        Group group = ConfigParts.group(request.body(), node.settings(), owner);
        node.requireKnownFiles(group.targets().stream());
        if (group.targets().size() > replaced) {
            requireHeap(node, HeapNeed.of(group, node.settings()));
        }
        return group;
    }

    /**
     * Refuses to add {@code more} bytes, as estimated by {@link HeapNeed}, that would not fit into the heap. A
     * configuration file has a size limit, but repeated requests could grow the configuration without bound.
     */
    static void requireHeap(ManagedNode node, long more) {
        Optional<Desired> running = node.operations().status().desired();
        running.flatMap(desired -> HeapNeed.shortage(desired, more, Heap.LIMIT)).ifPresent(message -> {
            throw new HttpError(409, "no-room", message);
        });
    }
}
