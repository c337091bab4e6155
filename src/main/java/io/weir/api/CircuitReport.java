package io.weir.api;

import io.weir.engine.CircuitStatus;
import io.weir.model.ProxyTarget;
import java.time.Instant;
import java.util.Optional;

/**
 * The state of a target's circuit breaker.
 *
 * @param enabled whether errors open the circuit
 * @param errorRate the fraction of recent connections that failed. A half-open circuit counts only trial connections
 * @param why why the circuit opened, or empty
 * @param since when the circuit opened, or empty
 * @param isHeld whether an operator has forced the circuit open
 */
public record CircuitReport(
        ProxyTarget target,
        boolean enabled,
        CircuitStatus.State state,
        double errorRate,
        String why,
        Optional<Instant> since,
        boolean isHeld) {}
