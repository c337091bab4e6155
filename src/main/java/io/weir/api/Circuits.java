package io.weir.api;

import io.weir.engine.Notice.CircuitNotice;
import io.weir.model.Endpoint;
import io.weir.model.Subscription;
import java.util.List;
import java.util.Optional;

/**
 * Circuit breakers, which stop new connections to targets whose connections fail.
 *
 * <p>An empty {@code proxy} means every proxy that has the target. The methods that change a circuit can throw
 * RefusedException with the code UNKNOWN_PROXY, UNKNOWN_TARGET or NOT_NOW. NOT_NOW means that the circuit's current
 * state does not allow the change.
 */
public interface Circuits {

    List<CircuitReport> list();

    /** The circuits of one target in all proxies. */
    default List<CircuitReport> find(Endpoint target) {
        return list().stream()
                .filter(report -> report.target().endpoint().equals(target))
                .toList();
    }

    /** Stops new connections to the target until {@link #close} or {@link #reset}. */
    void open(Optional<String> proxy, Endpoint target);

    /** Closes the circuit. The target's weight is restored gradually. */
    void close(Optional<String> proxy, Endpoint target);

    /** Closes the circuit and clears its error counts. The target's full weight is restored at once. */
    void reset(Optional<String> proxy, Endpoint target);

    /** Subscribes to state changes of all circuits. */
    Subscription<CircuitNotice> subscribe(int capacity);
}
