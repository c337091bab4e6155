package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.views.TargetViews;
import io.weir.admin.views.TargetViews.CircuitView;
import io.weir.admin.views.TargetViews.DrainView;
import io.weir.admin.views.TargetViews.HealthView;
import io.weir.api.Circuits;
import io.weir.api.DrainReport;
import io.weir.api.TargetHealth;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.ControlPlane;
import io.weir.model.Endpoint;
import io.weir.model.MappedList;
import io.weir.model.ProxyTarget;
import io.weir.model.TargetName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** Health, drains and circuits of targets. */
final class TargetRoutes {

    static final String TARGET = "address and port, as in 10.0.0.1:8080 or [2001:db8::1]:8080";
    private static final String TARGETS = TARGET + "; or the address or name of a host, or a target's name";
    private static final String PROXY = "only there; without it in every proxy that has the target";

    private final ManagedNode node;

    TargetRoutes(ManagedNode node) {
        this.node = node;
    }

    /**
     * The declared health of a target.
     *
     * @param status {@code healthy}, {@code unhealthy} or {@code auto}: the checks count again
     */
    record ForceView(Forced status) {}

    private enum CircuitAction {
        OPEN,
        CLOSE,
        RESET
    }

    enum Forced {
        HEALTHY,
        UNHEALTHY,
        AUTO
    }

    List<Route> routes() {
        List<Route> routes = new ArrayList<>();
        routes.add(Route.get("health", "Health and weights of the targets of all proxies")
                .answers(Shape.listOf(HealthView.class))
                .byListing(request ->
                        RouteResponse.ok(health(node.operations().proxies().list()))));
        routes.add(Route.get("health/{proxy}", "Health and weights of a proxy's targets")
                .with("proxy", "name of the proxy")
                .answers(Shape.of(HealthView.class))
                .byListing(request -> RouteResponse.ok(health(ProxyRoutes.require(node, request.path("proxy"))))));
        routes.add(Route.put("health/{proxy}/{target}", "Declare a target healthy or down, whatever its checks say")
                .with("proxy", "name of the proxy")
                .with("target", TARGET)
                .takes(Shape.of(ForceView.class))
                .answers(Shape.of(HealthView.class))
                .by(this::force));
        routes.add(Route.get("drains", "All drains, also those that are over until their target serves again")
                .answers(Shape.listOf(DrainView.class))
                .byListing(request ->
                        RouteResponse.ok(views(node.operations().drains().list()))));
        routes.add(Route.post("drains", "Drain a target: no new connections, the existing ones go on")
                .takes(Shape.config("DrainRequest"))
                .creates(Shape.listOf(DrainView.class))
                .by(this::drain));
        routes.add(Route.get("drains/{target}", "The drains of a target, one for each proxy")
                .with("target", TARGETS)
                .answers(Shape.listOf(DrainView.class))
                .by(request -> RouteResponse.ok(
                        drains(request.path("target"), targets(request.path("target"), Optional.empty())))));
        routes.add(Route.delete("drains/{target}", "Give a drained target its weight back")
                .with("target", TARGETS)
                .query("proxy", PROXY, Shape.of(String.class))
                .by(this::undrain));
        routes.add(Route.get("circuits", "The circuits of all targets")
                .answers(Shape.listOf(CircuitView.class))
                .byListing(request -> RouteResponse.ok(node.operations().circuits().list().stream()
                        .map(TargetViews::of)
                        .toList())));
        for (CircuitAction action : CircuitAction.values()) {
            String word = action.name().toLowerCase(Locale.ROOT);
            routes.add(Route.post("circuits/{target}/" + word, summary(action))
                    .with("target", TARGET)
                    .query("proxy", PROXY, Shape.of(String.class))
                    .by(request -> circuit(request, action)));
        }
        return routes;
    }

    private static String summary(CircuitAction action) {
        return switch (action) {
            case OPEN -> "Cut a target off until it is closed by hand";
            case CLOSE -> "Let a target that was cut off serve again";
            case RESET -> "Forget what was counted of a target, and let it serve";
        };
    }

    private HealthView health(ProxyStatus proxy) {
        return health(List.of(proxy)).getFirst();
    }

    private List<HealthView> health(List<ProxyStatus> proxies) {
        Map<ProxyTarget, TargetHealth> known = node.operations().health().list().stream()
                .collect(Collectors.toMap(TargetHealth::target, health -> health, (one, _) -> one));
        return MappedList.of(proxies, proxy -> TargetViews.health(proxy, known, node));
    }

    /** @throws HttpError if the text is not a target */
    static Endpoint target(String text) {
        try {
            return Endpoint.parseTarget(text);
        } catch (IllegalArgumentException none) {
            throw HttpError.invalid("target", String.valueOf(none.getMessage()));
        }
    }

    private RouteResponse force(Request request) {
        String proxy = request.path("proxy");
        ProxyRoutes.require(node, proxy);
        Endpoint target = target(request.path("target"));
        Fields fields = request.fields();
        String status = fields.oneOf("status", List.of("healthy", "unhealthy", "auto"));
        fields.close();
        request.admitRows();
        if (status.equals("auto")) {
            node.operations().health().release(proxy, target);
        } else {
            node.operations().health().force(proxy, target, status.equals("healthy"));
        }
        return RouteResponse.ok(health(ProxyRoutes.require(node, proxy)));
    }

    private List<DrainView> views(List<DrainReport> drains) {
        return drains.stream()
                .map(drain -> TargetViews.of(drain, node.cluster()::nameOf))
                .toList();
    }

    private List<DrainView> drains(String target, List<Endpoint> endpoints) {
        List<DrainView> drains = views(endpoints.stream()
                .flatMap(endpoint -> node.operations().drains().find(endpoint).stream())
                .toList());
        if (drains.isEmpty()) {
            throw new HttpError(404, "unknown-drain", target + " is not drained");
        }
        return drains;
    }

    private RouteResponse drain(Request request) {
        Fields fields = request.fields();
        String text = fields.requiredText("target", "write " + TARGETS);
        Optional<String> proxy = fields.text("proxy", "write the name of a proxy");
        Optional<Duration> timeout = fields.whole("timeout-ms", 1_000, ControlPlane.Drains.MAX_TIMEOUT_MS)
                .map(Duration::ofMillis);
        fields.close();
        List<Endpoint> targets = targets(text, proxy);
        // The end of a drain is an event.
        forAny(targets, target -> node.operations().drains().start(proxy, target, timeout));
        return RouteResponse.created(
                drains(text, targets), Route.API + "drains/" + SourceRoutes.encoded(called(text, targets)));
    }

    private RouteResponse undrain(Request request) {
        List<Endpoint> targets = targets(request.path("target"), request.query("proxy"));
        forAny(targets, target -> node.operations().drains().undrain(request.query("proxy"), target));
        return RouteResponse.done(called(request.path("target"), targets) + " gets new connections again");
    }

    private static String called(String text, List<Endpoint> targets) {
        return targets.size() == 1 ? targets.getFirst().toString() : text;
    }

    /** One target by its address and port, or all that have this host or name. */
    private List<Endpoint> targets(String text, Optional<String> proxy) {
        List<Endpoint> called = TargetName.of(text)
                .map(name -> node.operations().status().targetsCalled(name.text(), proxy))
                .orElse(List.of());
        if (!called.isEmpty()) {
            return called;
        }
        if (TargetName.of(text).isPresent()) {
            proxy.ifPresent(name -> ProxyRoutes.require(node, name));
            throw new RefusedException(
                    RefusedException.Reason.UNKNOWN_TARGET, "no target has the address or name " + text);
        }
        return List.of(target(text));
    }

    /** Targets that are in the wanted state already are skipped, unless all are. */
    private static void forAny(List<Endpoint> targets, Consumer<Endpoint> change) {
        List<RefusedException> refusals = new ArrayList<>();
        for (Endpoint target : targets) {
            try {
                change.accept(target);
            } catch (RefusedException refused) {
                if (refused.reason() != RefusedException.Reason.NOT_NOW) {
                    throw refused;
                }
                refusals.add(refused);
            }
        }
        if (refusals.size() == targets.size()) {
            throw refusals.getFirst();
        }
    }

    private RouteResponse circuit(Request request, CircuitAction action) {
        Endpoint target = target(request.path("target"));
        Optional<String> proxy = request.query("proxy");
        Circuits circuits = node.operations().circuits();
        String state = switch (action) {
            case OPEN -> {
                circuits.open(proxy, target);
                yield "open until it is closed by hand";
            }
            case CLOSE -> {
                circuits.close(proxy, target);
                yield "closed";
            }
            case RESET -> {
                circuits.reset(proxy, target);
                yield "closed, and nothing is counted";
            }
        };
        return RouteResponse.done("the circuit of " + target + " is " + state);
    }
}
