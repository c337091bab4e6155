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
import io.weir.config.schema.SettingLimits;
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
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** HTTP routes for the health, drains and circuit breakers of targets. */
record TargetRoutes(ManagedNode node) {

    static final String TARGET = "address and port, as in 10.0.0.1:8080 or [2001:db8::1]:8080";
    private static final String TARGETS = TARGET + "; or the address or name of a host, or a target's name";
    private static final String PROXY = "limit to this proxy; default: every proxy that has the target";

    /** @param status {@code healthy}, {@code unhealthy}, or {@code auto} to follow the checks again */
    record ForceView(Forced status) {}

    enum Forced {
        HEALTHY,
        UNHEALTHY,
        AUTO
    }

    List<Route> routes() {
        Circuits circuits = node.operations().circuits();
        return List.of(
                Route.get("health", "Get the health and weights of all targets")
                        .returnsList(
                                HealthView.class,
                                _ -> health(node.operations().proxies().list()))
                        .withRowMemory(),
                Route.get("health/{proxy}", "Get the health and weights of a proxy's targets")
                        .returns(HealthView.class, request -> health(node.proxy(request.path("proxy"))))
                        .withRowMemory(),
                Route.put("health/{proxy}/{target}", "Override a target's health checks")
                        .with("target", TARGET)
                        .takes(Shape.of(ForceView.class))
                        .returns(HealthView.class, this::force),
                Route.get("drains", "List drains, including finished ones that are not undrained yet")
                        .returnsList(
                                DrainView.class,
                                _ -> views(node.operations().drains().list()))
                        .withRowMemory(),
                Route.post("drains", "Drain a target: it gets no new connections, and open ones continue")
                        .takes(Shape.config("DrainRequest"))
                        .creates(Shape.listOf(DrainView.class))
                        .by(this::drain),
                Route.get("drains/{target}", "List a target's drains, one per proxy")
                        .with("target", TARGETS)
                        .returnsList(
                                DrainView.class,
                                request -> drains(
                                        request.path("target"), targets(request.path("target"), Optional.empty()))),
                Route.delete("drains/{target}", "Undrain a target")
                        .with("target", TARGETS)
                        .query("proxy", PROXY)
                        .by(this::undrain),
                Route.get("circuits", "List the circuits of all targets")
                        .returnsList(
                                CircuitView.class,
                                _ -> circuits.list().stream()
                                        .map(TargetViews::of)
                                        .toList())
                        .withRowMemory(),
                circuit(
                        "open",
                        "Open a target's circuit until it is closed manually",
                        circuits::open,
                        "open until it is closed by hand"),
                circuit("close", "Close a target's circuit", circuits::close, "closed"),
                circuit(
                        "reset",
                        "Close a target's circuit and reset its counters",
                        circuits::reset,
                        "closed, and its counters are reset"));
    }

    private static Route circuit(
            String action, String summary, BiConsumer<Optional<String>, Endpoint> change, String result) {
        return Route.post("circuits/{target}/" + action, summary)
                .with("target", TARGET)
                .query("proxy", PROXY)
                .by(request -> {
                    Endpoint target = target(request.path("target"));
                    change.accept(request.query("proxy"), target);
                    return RouteResponse.done("the circuit of " + target + " is " + result);
                });
    }

    private HealthView health(ProxyStatus proxy) {
        return health(List.of(proxy)).getFirst();
    }

    private List<HealthView> health(List<ProxyStatus> proxies) {
        Map<ProxyTarget, TargetHealth> known = node.operations().health().list().stream()
                .collect(Collectors.toMap(TargetHealth::target, health -> health, (one, _) -> one));
        return MappedList.of(proxies, proxy -> TargetViews.health(proxy, known, node));
    }

    static Endpoint target(String text) {
        try {
            return Endpoint.parseTarget(text);
        } catch (IllegalArgumentException none) {
            throw HttpError.invalid("target", String.valueOf(none.getMessage()));
        }
    }

    private HealthView force(Request request) {
        String proxy = request.path("proxy");
        node.proxy(proxy);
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
            throw new HttpError(404, "unknown-drain", target + " is not drained");
        }
        return drains;
    }

    private RouteResponse drain(Request request) {
        Fields fields = request.fields();
        String text = fields.requiredText("target", "write " + TARGETS);
        Optional<String> proxy = fields.text("proxy", "write the name of a proxy");
        Optional<Duration> timeout = drainTimeout(fields);
        fields.close();
        List<Endpoint> targets = targets(text, proxy);
        // Do not wait for the drain; its end is reported as an event.
        forAny(targets, target -> node.operations().drains().start(proxy, target, timeout));
        return RouteResponse.created(
                drains(text, targets), Route.API + "drains/" + SourceRoutes.encoded(called(text, targets)));
    }

    static Optional<Duration> drainTimeout(Fields fields) {
        return fields.whole("timeout-ms", SettingLimits.MIN_DRAIN_TIMEOUT_MS, ControlPlane.Drains.MAX_TIMEOUT_MS)
                .map(Duration::ofMillis);
    }

    private RouteResponse undrain(Request request) {
        List<Endpoint> targets = targets(request.path("target"), request.query("proxy"));
        forAny(targets, target -> node.operations().drains().undrain(request.query("proxy"), target));
        return RouteResponse.done(called(request.path("target"), targets) + " gets new connections again");
    }

    private static String called(String text, List<Endpoint> targets) {
        return targets.size() == 1 ? targets.getFirst().toString() : text;
    }

    /** Finds the targets that the text names: one for ADDRESS:PORT, or all that match a host or a target name. */
    private List<Endpoint> targets(String text, Optional<String> proxy) {
        List<Endpoint> called = TargetName.of(text)
                .map(name -> node.operations().status().targetsCalled(name.text(), proxy))
                .orElse(List.of());
        if (!called.isEmpty()) {
            return called;
        }
        if (TargetName.of(text).isPresent()) {
            proxy.ifPresent(node::proxy);
            throw new RefusedException(
                    RefusedException.Reason.UNKNOWN_TARGET, "no target has the address or name " + text);
        }
        return List.of(target(text));
    }

    /**
     * Applies the change to each target, but skips targets that are already in the requested state. The request fails
     * if all targets are skipped.
     */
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
}
