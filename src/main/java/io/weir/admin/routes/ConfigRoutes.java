package io.weir.admin.routes;

import io.weir.admin.HttpErrors;
import io.weir.admin.ManagedNode;
import io.weir.admin.views.ApiJson;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.MappedList;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The whole configuration. */
public final class ConfigRoutes {

    private static final String DRY_RUN = "dry-run";

    private final ManagedNode node;

    /** @param changes the changes, or those that a reload would make */
    public record ReloadView(boolean success, String message, List<ChangeView> changes) {}

    /**
     * @param path of the value; list elements by name
     * @param before as in the file; null: added
     * @param after as in the file; null: removed
     * @param needsRestart whether it takes effect only after a restart
     */
    public record ChangeView(String path, Optional<String> before, Optional<String> after, boolean needsRestart) {

        static ChangeView of(Change change) {
            return new ChangeView(change.path(), change.before(), change.after(), change.needsRestart());
        }
    }

    ConfigRoutes(ManagedNode node) {
        this.node = node;
    }

    List<Route> routes() {
        List<Route> routes = new ArrayList<>();
        routes.add(Route.get("config", "What is configured now, under the keys of the file; without secrets")
                .answers(Shape.config("Configuration"))
                .by(request -> RouteResponse.ok(new ApiJson.Tree(
                        request.may(Route.Access.WRITE)
                                ? node.config().tree(desired())
                                : node.config().readOnlyTree(desired())))));
        node.reload().ifPresent(reload -> routes.addAll(of(reload)));
        return routes;
    }

    private static List<Route> of(ManagedNode.Reload reload) {
        return List.of(
                Route.post("reload", "Read the configuration file again and apply it, whole or not at all")
                        .query(DRY_RUN, "only say what would change", boolean.class)
                        .answers(Shape.of(ReloadView.class))
                        .by(request -> {
                            request.admitReload();
                            return answer(reload.file(request.flag(DRY_RUN)));
                        }),
                Route.post("config", "Apply a whole configuration, as GET prints it, until the file is read again")
                        .query(DRY_RUN, "only say what would change", boolean.class)
                        .takes(Shape.config("Configuration"))
                        .answers(Shape.of(ReloadView.class))
                        .by(request -> {
                            Object body = request.body();
                            request.admitReload();
                            return answer(reload.sent(body, request.flag(DRY_RUN)));
                        }));
    }

    private static RouteResponse answer(ManagedNode.Outcome outcome) {
        return RouteResponse.ok(
                new ReloadView(true, outcome.message(), MappedList.of(outcome.changes(), ChangeView::of)));
    }

    private Desired desired() {
        return node.operations()
                .status()
                .desired()
                .orElseThrow(() -> HttpErrors.unavailable("not-configured", "no configuration is applied yet"));
    }
}
