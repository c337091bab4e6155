package io.weir.admin.metrics;

import io.prometheus.client.Collector.Type;
import io.weir.admin.metrics.MetricFamily.Page;
import io.weir.engine.CircuitStatus;
import io.weir.engine.CircuitStatus.State;
import io.weir.engine.Conditions;
import io.weir.engine.HealthStatus;
import io.weir.engine.Snapshot;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.policy.HealthTrack.Status;
import java.util.Map;

/** The metrics of health, health checks and circuit breakers, for each target of a proxy. */
record HealthMetrics(CheckLatencies latencies) {

    void addTo(Page page, Snapshot snapshot, Map<ProxyTarget, MetricTarget> backends) {
        MetricFamily health = page.gauge(
                "lb_backend_health",
                "Backend health status (1=healthy or without checks, 0=unhealthy or not checked yet).",
                MetricTarget.LABELS);
        MetricFamily checks = page.add(
                "lb_health_check_latency_seconds",
                Type.HISTOGRAM,
                "Duration of health checks, including failed checks.",
                MetricTarget.CHECK_LABELS);
        latencies.forEach(backends, (backend, times) -> checks.add(times::distribution, backend.checkLabels()));
        MetricFamily state = page.gauge(
                "lb_circuit_breaker_state",
                "Circuit breaker state (0=closed, 1=half-open, 2=open).",
                MetricTarget.LABELS);
        MetricFamily rate = page.gauge(
                "lb_circuit_breaker_error_rate",
                "Fraction of a backend's connections that its circuit breaker counts as failed (0 to 1).",
                MetricTarget.LABELS);
        backends.forEach((target, backend) -> {
            Labels labels = backend.labels();
            health.add(isHealthy(snapshot, target, backend) ? 1 : 0, labels);
            if (hasCircuit(snapshot, target, backend)) {
                CircuitStatus circuit = snapshot.conditions().circuit(target);
                state.add(number(circuit.state()), labels);
                rate.add(circuit.errorRate(), labels);
            }
        });
    }

    /** Whether the target is healthy. A status that the operator has forced overrides the check results. */
    private static boolean isHealthy(Snapshot snapshot, ProxyTarget target, MetricTarget backend) {
        Conditions conditions = snapshot.conditions();
        Boolean forced = conditions.forced().get(target);
        HealthStatus health = conditions.health().get(target);
        if (forced != null) {
            return forced;
        }
        return health != null
                ? health.status() != Status.UNHEALTHY
                : !backend.status().proxy().isChecked(snapshot.settings().orElse(Settings.DEFAULT));
    }

    private static boolean hasCircuit(Snapshot snapshot, ProxyTarget target, MetricTarget backend) {
        Settings settings = snapshot.settings().orElse(Settings.DEFAULT);
        return snapshot.conditions().circuits().containsKey(target)
                || backend.status().proxy().circuitBreaker(settings).enabled();
    }

    private static int number(State state) {
        return switch (state) {
            case CLOSED -> 0;
            case HALF_OPEN -> 1;
            case OPEN -> 2;
        };
    }
}
