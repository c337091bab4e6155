package io.weir.admin.routes;

import static io.weir.admin.routes.RevisionRoutes.DRY_RUN;
import static io.weir.admin.routes.RevisionRoutes.withDryRun;

import io.weir.admin.HiddenSecrets;
import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.ManagedNode.ReloadView;
import io.weir.model.Desired;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Routes that read, reload or replace the whole configuration. */
public record ConfigRoutes(ManagedNode node) {

    /**
     * A subset of the {@code GET config} response: the files of each proxy's allow list and deny list. Do not rename
     * the fields, because they must match the configuration keys.
     */
    public record AccessListsView(List<ProxyListsView> proxies) {

        public List<String> files() {
            return proxies.stream()
                    .flatMap(proxy -> Stream.of(proxy.allow(), proxy.deny()))
                    .flatMap(list -> list.file().stream())
                    .toList();
        }
    }

    public record ProxyListsView(ListFileView allow, ListFileView deny) {}

    /** @param file the path of the list's file; empty if the proxy has no such list, or lists the prefixes inline */
    public record ListFileView(Optional<String> file) {}

    List<Route> routes() {
        List<Route> routes = new ArrayList<>();
        routes.add(Route.get("config", "Get the running configuration, without secrets")
                .returns(new Shape.Config("Configuration"), this::tree));
        node.reload().ifPresent(reload -> routes.addAll(reloadRoutes(reload)));
        return routes;
    }

    private static List<Route> reloadRoutes(ManagedNode.Reload reload) {
        return List.of(
                withDryRun("reload", "Reload the configuration file atomically").returns(ReloadView.class, request -> {
                    request.reserve().forReload();
                    return reload.fromFile(request.flag(DRY_RUN));
                }),
                withDryRun("config", "Apply a configuration in the format of GET, until the next reload")
                        .takes("Configuration")
                        .returns(ReloadView.class, request -> {
                            Object body = request.body();
                            request.reserve().forReload();
                            return reload.fromJson(body, request.flag(DRY_RUN));
                        }));
    }

    private Map<String, Object> tree(Request request) {
        Optional<Desired> applied = node.operations().status().desired();
        Desired desired =
                applied.orElseThrow(() -> HttpError.unavailable("not-configured", "no configuration is applied yet"));
        return request.allows(Route.Access.WRITE) ? HiddenSecrets.hide(desired) : HiddenSecrets.hideForReaders(desired);
    }
}
