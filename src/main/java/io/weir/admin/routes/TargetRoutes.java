package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.routes.TrafficRoutes.FailureView;
import io.weir.admin.views.PoolViews;
import io.weir.admin.views.PoolViews.PoolView;
import io.weir.admin.views.TargetViews;
import io.weir.admin.views.TargetViews.CircuitView;
import io.weir.admin.views.TargetViews.DrainView;
import io.weir.admin.views.TargetViews.HealthView;
import io.weir.api.Circuits;
import io.weir.api.DrainReport;
import io.weir.api.Drains;
import io.weir.api.Proxies;
import io.weir.api.TargetHealth;
import io.weir.config.schema.SettingLimits;
import io.weir.engine.CircuitStatus;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.ControlPlane;
import io.weir.model.Endpoint;
import io.weir.model.MappedList;
import io.weir.model.ProxyTarget;
import io.weir.model.TargetName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** HTTP routes for the health, drains and circuit breakers of targets. */
public record TargetRoutes(ManagedNode node) {

    static final String TARGET = "address and port, as in 10.0.0.1:8080 or [2001:db8::1]:8080";
    private static final String TARGETS = TARGET + "; or the address or name of a host, or a target's name";
    private static final String PROXY = "limit to this proxy; default: every proxy that has the target";

    /** @param status {@code auto} ends the override, so that the health checks decide again */
    record ForceView(Forced status) {}

    enum Forced {
        HEALTHY,
        UNHEALTHY,
        AUTO
    }

    /**
     * The summary of all pools that {@code weir status} prints.
     *
     * @param failures nonzero counts of failed connections
     * @param circuits the circuits that are not closed
     */
    public record PoolsView(List<PoolView> pools, List<FailureView> failures, List<CircuitView> circuits) {}

    List<Route> routes() {
        Proxies proxies = node.operations().proxies();
        Drains drains = node.operations().drains();
        Circuits circuits = node.operations().circuits();
        return List.of(
                Route.get("health", "Get the health and weights of all targets")
                        .returnsList(HealthView.class, _ -> health(proxies.list()))
                        .reservingHeap(),
                Route.get("health/{proxy}", "Get the health and weights of a proxy's targets")
                        .returns(HealthView.class, request -> health(node.proxy(request.path("proxy"))))
                        .reservingHeap(),
                Route.put("health/{proxy}/{target}", "Override a target's health checks")
                        .pathParameter("target", TARGET)
                        .takes(Shape.of(ForceView.class))
                        .returns(HealthView.class, this::force),
                Route.get("drains", "List drains, including finished ones that are not undrained yet")
                        .returnsList(DrainView.class, _ -> views(drains.list()))
                        .reservingHeap(),
                Route.post("drains", "Drain a target: it gets no new connections, and open ones continue")
                        .takes("DrainRequest")
                        .creates(Shape.listOf(DrainView.class), this::drain),
                Route.get("drains/{target}", "List a target's drains, one per proxy")
                        .pathParameter("target", TARGETS)
                        .returnsList(DrainView.class, request -> {
                            String target = request.path("target");
                            return drains(target, targets(target, Optional.empty()));
                        }),
                Route.delete("drains/{target}", "Undrain a target")
                        .pathParameter("target", TARGETS)
                        .query("proxy", PROXY)
                        .performs(this::undrain),
                Route.get("circuits", "List the circuits of all targets")
                        .returnsList(CircuitView.class, _ -> MappedList.of(circuits.list(), TargetViews::of))
                        .reservingHeap(),
                circuitRoute(
                        "open",
                        "Open a target's circuit until it is closed manually",
                        circuits::open,
                        "open until it is closed by hand"),
                circuitRoute("close", "Close a target's circuit", circuits::close, "closed"),
                circuitRoute(
                        "reset",
                        "Close a target's circuit and reset its counters",
                        circuits::reset,
                        "closed, and its counters are reset"),
                Route.get("pools", "Get a summary of all targets: weights, health and open connections")
                        .returns(PoolsView.class, _ -> pools())
                        .reservingHeap());
    }

    private PoolsView pools() {
        Snapshot snapshot = node.operations().status();
        return new PoolsView(PoolViews.of(snapshot, node), FailureView.all(node.diagnosis()), circuits(snapshot));
    }

    private List<CircuitView> circuits(Snapshot snapshot) {
        if (snapshot.conditions().circuits().isEmpty()) {
            return List.of(); // all circuits are closed, so there is no need to visit each target
        }
        return node.operations().circuits().list().stream()
                .filter(circuit -> circuit.state() != CircuitStatus.State.CLOSED)
                .map(TargetViews::of)
                .toList();
    }

    private static Route circuitRoute(
            String action, String summary, BiConsumer<Optional<String>, Endpoint> change, String result) {
        return Route.post("circuits/{target}/" + action, summary)
                .pathParameter("target", TARGET)
                .query("proxy", PROXY)
                .performs(request -> {
                    Endpoint target = target(request.path("target"));
                    change.accept(request.query("proxy"), target);
                    return "the circuit of " + target + " is " + result;
                });
    }

    private HealthView health(ProxyStatus proxy) {
        return health(List.of(proxy)).getFirst();
    }

    private List<HealthView> health(List<ProxyStatus> proxies) {
        Map<ProxyTarget, TargetHealth> known = node.operations().health().list().stream()
                .collect(Collectors.toMap(TargetHealth::target, health -> health, (first, _) -> first));
        return MappedList.of(proxies, proxy -> TargetViews.health(proxy, known, node));
    }

    static Endpoint target(String text) {
        try {
            return Endpoint.parseTarget(text);
        } catch (IllegalArgumentException invalid) {
            throw HttpError.invalid("target", String.valueOf(invalid.getMessage()));
        }
    }

    private HealthView force(Request request) {
        String proxy = request.path("proxy");
        node.proxy(proxy);
        Endpoint target = target(request.path("target"));
        Fields fields = request.fields();
        Forced status = fields.oneOf("status", Forced.values());
        fields.close();
        request.reserve().forAllTargetsAfterChange();
        if (status == Forced.AUTO) {
            node.operations().health().release(proxy, target);
        } else {
            node.operations().health().force(proxy, target, status == Forced.HEALTHY);
        }
        return health(node.proxy(proxy));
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
            throw HttpError.notFound("unknown-drain", target + " is not drained");
        }
        return drains;
    }

    private List<DrainView> drain(Request request) {
        Fields fields = request.fields();
        String text = fields.requiredText("target", "write " + TARGETS);
        Optional<String> proxy = fields.text("proxy", "write the name of a proxy");
        Optional<Duration> timeout = drainTimeout(fields);
        fields.close();
        List<Endpoint> targets = targets(text, proxy);
        // Do not wait for the drain; its end is reported as an event.
        changeEach(targets, target -> node.operations().drains().start(proxy, target, timeout));
        return request.created(drains(text, targets), "drains/" + ProxyRoutes.encoded(displayName(text, targets)));
    }

    static Optional<Duration> drainTimeout(Fields fields) {
        return fields.integer("timeout-ms", SettingLimits.MIN_DRAIN_TIMEOUT_MS, ControlPlane.Drains.MAX_TIMEOUT_MS)
                .map(Duration::ofMillis);
    }

    private String undrain(Request request) {
        List<Endpoint> targets = targets(request.path("target"), request.query("proxy"));
        changeEach(targets, target -> node.operations().drains().undrain(request.query("proxy"), target));
        return displayName(request.path("target"), targets) + " gets new connections again";
    }

    private static String displayName(String text, List<Endpoint> targets) {
        return targets.size() == 1 ? targets.getFirst().toString() : text;
    }

    private List<Endpoint> targets(String text, Optional<String> proxy) {
        Optional<TargetName> name = TargetName.of(text);
        if (name.isEmpty()) {
            return List.of(target(text));
        }
        List<Endpoint> found =
                node.operations().status().targetsCalled(name.get().text(), proxy);
        if (found.isEmpty()) {
            proxy.ifPresent(node::proxy);
            throw HttpError.notFound("unknown-target", "no target has the address or name " + text);
        }
        return found;
    }

    /** Applies a change to each target that needs it. Throws if all targets are already in the requested state. */
    private static void changeEach(List<Endpoint> targets, Consumer<Endpoint> change) {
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
}
