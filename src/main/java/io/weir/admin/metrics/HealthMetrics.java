package io.weir.admin.metrics;

import io.weir.admin.metrics.MetricFamily.Page;
import io.weir.engine.CircuitStatus;
import io.weir.engine.Conditions;
import io.weir.engine.HealthStatus;
import io.weir.engine.Snapshot;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.policy.HealthTrack.Status;
import java.util.Map;

record HealthMetrics(CheckLatencies latencies) {

    void addTo(Page page, Snapshot snapshot, Map<ProxyTarget, MetricTargets.Backend> backends) {
        MetricFamily health = page.backendGauge(
                "lb_backend_health",
                "Backend health status (1=healthy or without checks, 0=unhealthy or not checked yet).");
        String help = "Duration of health checks, including failed checks.";
        MetricFamily checks = page.histogram("lb_health_check_latency_seconds", help, MetricTargets.CHECK);
        latencies.forEach(backends, (backend, times) -> checks.add(times::distribution, backend.checkLabels()));
        MetricFamily state =
                page.backendGauge("lb_circuit_breaker_state", "Circuit breaker state (0=closed, 1=half-open, 2=open).");
        MetricFamily rate = page.backendGauge(
                "lb_circuit_breaker_error_rate",
                "Fraction of a backend's connections that its circuit breaker counts as failed (0 to 1).");
        Settings settings = snapshot.settings().orElse(Settings.DEFAULT);
        Conditions conditions = snapshot.conditions();
        backends.forEach((target, backend) -> {
            Proxy proxy = backend.status().proxy();
            HealthStatus check = conditions.health().get(target);
            boolean passes = check == null ? !proxy.isChecked(settings) : check.status() != Status.UNHEALTHY;
            health.add(conditions.forced().getOrDefault(target, passes) ? 1 : 0, backend.labels());
            if (conditions.circuits().containsKey(target)
                    || proxy.circuitBreaker(settings).enabled()) {
                CircuitStatus circuit = conditions.circuit(target);
                int number = switch (circuit.state()) {
                    case CLOSED -> 0;
                    case HALF_OPEN -> 1;
                    case OPEN -> 2;
                };
                state.add(number, backend.labels());
                rate.add(circuit.errorRate(), backend.labels());
            }
        });
    }
}
