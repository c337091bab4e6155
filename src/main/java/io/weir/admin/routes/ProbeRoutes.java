package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.views.TargetViews;
import io.weir.api.Dns;
import io.weir.config.ConfigParts;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.HealthCheck.Type;
import io.weir.model.IpAddress;
import io.weir.model.MappedList;
import io.weir.probe.CheckResult;
import io.weir.probe.NameStatus;
import io.weir.probe.Probe;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Routes for on-demand health checks and DNS lookups. */
public record ProbeRoutes(ManagedNode node) {

    /**
     * @param made false if this host could not run the check; the target's health is then unknown
     * @param latencyMs the check's duration; null if it did not run
     */
    public record CheckView(boolean made, boolean success, Optional<Double> latencyMs, String message) {}

    /**
     * @param addresses the addresses of the last successful lookup
     * @param lastSuccess the time of the last successful lookup (RFC 3339); null if there was none since the start
     * @param consecutiveFailures failed lookups since the last success
     * @param lastError the error of the last lookup; null if it succeeded
     * @param refused unusable addresses in the last answer, each with the reason
     */
    record NameView(
            String hostname,
            boolean resolved,
            List<String> addresses,
            Optional<String> lastSuccess,
            int consecutiveFailures,
            Optional<String> lastError,
            List<String> refused) {}

    List<Route> routes() {
        Dns dns = node.operations().dns();
        return List.of(
                Route.post("health/{proxy}/{target}/check", "Check a target now and apply the result")
                        .pathParameter("target", TargetRoutes.TARGET)
                        .returns(CheckView.class, this::check),
                Route.get("dns", "List the host names of targets and their addresses")
                        .returnsList(NameView.class, _ -> MappedList.of(dns.list(), ProbeRoutes::view))
                        .reservingHeap(),
                Route.post("dns/{hostname}/resolve", "Resolve a host name now")
                        .pathParameter("hostname", "a target's host name")
                        .returns(NameView.class, this::resolve),
                Route.post("checks", "Check any address once, without applying the result")
                        .takes("CheckRequest")
                        .returns(CheckView.class, this::checkOnce));
    }

    private CheckView check(Request request) {
        String proxy = request.path("proxy");
        node.proxy(proxy);
        var result = node.operations().health().checkNow(proxy, TargetRoutes.target(request.path("target")));
        return view(result.toCompletableFuture().join());
    }

    private static CheckView view(CheckResult result) {
        Optional<Double> latency = TargetViews.durationMs(result);
        return new CheckView(latency.isPresent(), result instanceof CheckResult.Passed, latency, result.message());
    }

    private NameView resolve(Request request) {
        String host = request.path("hostname");
        Dns dns = node.operations().dns();
        if (dns.find(host).isEmpty()) {
            throw HttpError.notFound("unknown-name", "no target has the name " + host);
        }
        return view(dns.resolveNow(host).toCompletableFuture().join());
    }

    private static NameView view(NameStatus status) {
        return new NameView(
                status.host(),
                !status.isUnresolved(),
                status.addresses().stream().map(IpAddress::toString).toList(),
                status.lastSuccess().map(Instant::toString),
                status.consecutiveFailures(),
                status.lastError(),
                status.refused());
    }

    private CheckView checkOnce(Request request) {
        Probe probe = probe(request.body());
        request.setLogSubject(probe.target().toString());
        return view(node.operations().health().once(probe));
    }

    private Probe probe(Object body) {
        if (!(body instanceof Map<?, ?> map)) {
            throw HttpError.invalid("", "the body must be an object such as {\"target\": \"10.0.0.1:8080\"}");
        }
        Map<Object, Object> keys = new HashMap<>(map);
        Endpoint target = TargetRoutes.target(takeText(keys, "target")
                .orElseThrow(() -> HttpError.invalid("target", "is missing; write " + TargetRoutes.TARGET)));
        Optional<String> proxy = takeText(keys, "proxy");
        Probe base = proxy.map(name -> configuredProbe(name, target))
                .orElseGet(() -> new Probe(target, HealthCheck.DEFAULT));
        HealthCheck check = ConfigParts.healthCheck(keys, base.check());
        if (check.type() == Type.COMMAND) {
            throw HttpError.invalid(
                    "type", "a command check runs only for a configured target: POST to that target's check path");
        }
        if (check.type() == Type.NONE) {
            throw HttpError.invalid("type", "write a kind of check, such as tcp or http");
        }
        if (check.needsPort() && !target.hasPort() && check.port().isEmpty()) {
            throw HttpError.invalid("port", "is missing: the target '" + target + "' has no port to check");
        }
        Probe probe = new Probe(target, base.name(), check);
        return proxy.flatMap(node.operations().status()::proxy)
                .map(status -> probe.behind(status.proxy()))
                .orElse(probe);
    }

    private static Optional<String> takeText(Map<Object, Object> keys, String name) {
        return switch (keys.remove(name)) {
            case null -> Optional.empty();
            case Optional<?> _ -> Optional.empty(); // a JSON null
            case String text -> Optional.of(text);
            default -> throw HttpError.invalid(name, "write a string");
        };
    }

    /** Returns the target's configured health check, even if health checks are disabled. */
    private Probe configuredProbe(String proxy, Endpoint target) {
        ProxyStatus status = node.proxy(proxy);
        return status.allTargets()
                .filter(known -> known.endpoint().equals(Optional.of(target)))
                .map(known -> Probe.of(known.target(), target, status.proxy().healthDefaults(node.settings())))
                .findFirst()
                .orElseThrow(() -> RefusedException.unknownTarget(Optional.of(proxy), target));
    }
}
