package io.weir.api;

import io.weir.engine.CircuitStatus;
import io.weir.model.ProxyTarget;
import java.time.Instant;
import java.util.Optional;

/**
 * The state of a target's circuit breaker.
 *
 * @param enabled whether errors open the circuit; the operator can always open it
 * @param errorRate the failed share (0 to 1) of recent connections, or of trial connections while half-open
 * @param why the reason why the circuit opened; empty while closed
 * @param since when the circuit opened; empty while closed
 * @param isHeld whether the operator opened the circuit, so that it stays open until the operator closes it
 */
public record CircuitReport(
        ProxyTarget target,
        boolean enabled,
        CircuitStatus.State state,
        double errorRate,
        String why,
        Optional<Instant> since,
        boolean isHeld) {}
