package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.HealthCheck.Type;
import io.weir.model.Settings;
import io.weir.probe.Probe;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Single checks of any address, with the keys of {@code :health-check}. Their results have no effect. */
final class CheckRoutes {

    private final ManagedNode node;

    CheckRoutes(ManagedNode node) {
        this.node = node;
    }

    List<Route> routes() {
        return List.of(Route.post("checks", "Check any address once; the result counts for nothing")
                .takes(Shape.config("CheckRequest"))
                .answers(Shape.of(ProbeRoutes.CheckView.class))
                .by(this::check));
    }

    private RouteResponse check(Request request) {
        Probe probe = probe(request.body());
        return RouteResponse.ok(ProbeRoutes.view(node.operations().health().once(probe)))
                .about(probe.target().toString());
    }

    private Probe probe(Object body) {
        if (!(body instanceof Map<?, ?> map)) {
            throw HttpError.invalid("", "the body is an object such as {\"target\": \"10.0.0.1:8080\"}");
        }
        Map<Object, Object> keys = new HashMap<>(map);
        Endpoint target = TargetRoutes.target(text(keys, "target")
                .orElseThrow(() -> HttpError.invalid("target", "is missing; write " + TargetRoutes.TARGET)));
        Optional<String> proxy = text(keys, "proxy");
        Probe base =
                proxy.map(name -> configured(name, target)).orElseGet(() -> new Probe(target, HealthCheck.DEFAULT));
        HealthCheck check = node.config().healthCheck(keys, base.check());
        if (check.type() == Type.COMMAND) {
            throw HttpError.invalid("type", "a command runs only for a configured target: POST to its own check");
        }
        if (check.type() == Type.NONE) {
            throw HttpError.invalid("type", "write a kind of check, such as tcp or http");
        }
        if (check.needsPort() && !target.hasPort() && check.port().isEmpty()) {
            throw HttpError.invalid("port", "is missing: the target '" + target + "' has none to check");
        }
        Probe probe = new Probe(target, base.name(), check);
        return proxy.flatMap(node.operations().status()::proxy)
                .map(status -> probe.behind(status.proxy()))
                .orElse(probe);
    }

    private static Optional<String> text(Map<Object, Object> keys, String name) {
        Object value = keys.remove(name);
        if (value == null || value instanceof Optional<?>) {
            return Optional.empty();
        }
        if (value instanceof String text) {
            return Optional.of(text);
        }
        throw HttpError.invalid(name, "write a string");
    }

    /** The check that a target has by the configuration, also if checks are switched off. */
    private Probe configured(String proxy, Endpoint target) {
        ProxyRoutes.require(node, proxy);
        Snapshot snapshot = node.operations().status();
        Settings settings = snapshot.settings().orElse(Settings.DEFAULT);
        return snapshot.proxy(proxy).stream()
                .flatMap(status -> status.allTargets()
                        .filter(known -> known.endpoint().filter(target::equals).isPresent())
                        .map(known ->
                                Probe.of(known.target(), target, status.proxy().healthDefaults(settings))))
                .findFirst()
                .orElseThrow(() -> RefusedException.unknownTarget(Optional.of(proxy), target));
    }
}
