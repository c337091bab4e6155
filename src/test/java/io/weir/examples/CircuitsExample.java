package io.weir.examples;

import io.weir.LoadBalancer;
import io.weir.api.CircuitReport;
import io.weir.engine.CircuitStatus.State;
import io.weir.model.Endpoint;
import java.util.List;
import java.util.Optional;

/**
 * Shows how to open and close a target's circuit breaker manually. After the breaker closes, the target regains its
 * weight gradually.
 */
public final class CircuitsExample {

    private CircuitsExample() {}

    /**
     * Opens a target's circuit breaker in every proxy, runs {@code meanwhile}, and closes the circuit breaker again.
     *
     * @return a report for each circuit breaker that was opened
     */
    public static List<CircuitReport> cut(LoadBalancer lb, Endpoint target, Runnable meanwhile) {
        lb.circuits().open(Optional.empty(), target);
        List<CircuitReport> open = lb.circuits().find(target).stream()
                .filter(circuit -> circuit.state() == State.OPEN)
                .toList();
        meanwhile.run();
        lb.circuits().close(Optional.empty(), target);
        return open;
    }
}
