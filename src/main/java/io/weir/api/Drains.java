package io.weir.api;

import io.weir.engine.Notice.DrainNotice;
import io.weir.model.Endpoint;
import io.weir.model.Subscription;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * Starts and cancels drains. A drained target keeps its existing connections, but gets no new ones until you call
 * {@link #undrain}. It does not return to service by itself when the drain completes or times out.
 *
 * <p>An empty {@code proxy} means every proxy that has the target. If there is no such target, the methods throw
 * RefusedException (UNKNOWN_PROXY or UNKNOWN_TARGET).
 */
public interface Drains {

    /**
     * Starts a drain, and returns once the data path sends no new connections to the target. Throws RefusedException
     * (NOT_NOW) if the target is already drained in all selected proxies.
     *
     * @param timeout the time after which the drain ends; empty for the configured timeout
     * @return a stage that completes when all started drains have ended. It fails with RefusedException (CLOSED) if the
     *     load balancer is closed first.
     */
    CompletionStage<List<DrainReport>> start(Optional<String> proxy, Endpoint target, Optional<Duration> timeout);

    /** Starts a drain in one proxy, with the configured timeout. */
    default CompletionStage<List<DrainReport>> start(String proxy, Endpoint target) {
        return start(Optional.of(proxy), target, Optional.empty());
    }

    default CompletionStage<List<DrainReport>> start(String proxy, Endpoint target, Duration timeout) {
        return start(Optional.of(proxy), target, Optional.of(timeout));
    }

    /**
     * Waits until all drains of the target have ended, or until the timeout.
     *
     * @return the target's drains in all proxies; empty if it was never drained
     * @throws InterruptedWaitException if the thread was interrupted; the drain continues
     */
    List<DrainReport> await(Endpoint target, Duration timeout);

    /** Restores a drained target's weight. Throws RefusedException (NOT_NOW) if the target is not drained. */
    void undrain(Optional<String> proxy, Endpoint target);

    default void undrain(String proxy, Endpoint target) {
        undrain(Optional.of(proxy), target);
    }

    /** Returns the target's running and finished drains, across all proxies. */
    List<DrainReport> find(Endpoint target);

    /** All drains, including finished ones. */
    List<DrainReport> list();

    /** Whether the target is being drained in any proxy. */
    default boolean isDraining(Endpoint target) {
        return find(target).stream().anyMatch(report -> !report.isOver());
    }

    /** Subscribes to the notices that are sent when a drain begins or ends. */
    Subscription<DrainNotice> subscribe(int capacity);
}
