// SPDX-License-Identifier: Apache-2.0
package io.weir.node.rebalance;

import io.weir.engine.GroupName;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Steering;
import io.weir.engine.loop.Engine;
import io.weir.model.Endpoint;
import io.weir.model.Interrupts;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;

/** Steers a proxy's new connections to the targets that have fewer connections than their weight calls for. */
record ProxySteering(Engine engine, String proxy, List<TargetPool> pools, boolean isLeastConnections) {

    /**
     * How long {@link #remove} retries if a BPF map is too full to restore the normal weights. Retrying helps, because
     * Weir can reuse freed map space after 2 s.
     */
    private static final Duration REMOVAL_TIMEOUT = Duration.ofSeconds(4);

    /**
     * Makes the data path send new connections to the underloaded targets, and waits until it does. Returns an error
     * message on failure.
     */
    Optional<String> update() {
        pools.forEach(pool -> pool.updatePreferred(isLeastConnections));
        return install(new Steering(pools.stream()
                .filter(pool -> !pool.preferred.isEmpty())
                .collect(Collectors.toMap(pool -> pool.weights, pool -> pool.preferred))));
    }

    /** Restores the normal weights. Returns an error message if the temporary weights may still be in use. */
    Optional<String> remove() {
        long deadline = engine.now() + REMOVAL_TIMEOUT.toMillis();
        Optional<String> error = install(Steering.NONE);
        // Retry until the engine accepts the change.
        while (!current().equals(Steering.NONE) && !engine.isClosed() && awaitEngine(deadline)) {
            error = install(Steering.NONE);
        }
        return error;
    }

    /** Waits for the next engine update, which may free BPF map space for {@link #install}. False on timeout. */
    private boolean awaitEngine(long deadline) {
        Duration remaining = Duration.ofMillis(deadline - engine.now());
        return remaining.isPositive()
                && Interrupts.await(() -> engine.awaitAfter(engine.snapshot().generation(), remaining));
    }

    private Optional<String> install(Steering steering) {
        try {
            if (!steering.equals(current())) {
                engine.submit(new Event.Steer(proxy, steering)).join();
            }
            return Optional.empty();
        } catch (CompletionException e) {
            Throwable cause = Optional.ofNullable(e.getCause()).orElse(e);
            return Optional.of(String.valueOf(cause.getMessage()));
        }
    }

    private Steering current() {
        return engine.state().steering().getOrDefault(proxy, Steering.NONE);
    }

    /**
     * Describes whether a rebalance favors or avoids this target; empty if the target has its normal weight.
     * Thread-safe.
     */
    Optional<String> describe(GroupName group, Endpoint target) {
        return pools.stream()
                .filter(pool -> pool.names.contains(group) && pool.weights.containsKey(target))
                .map(pool -> pool.preferred)
                .filter(preferred -> !preferred.isEmpty())
                .map(preferred -> preferred.containsKey(target)
                        ? "rebalancing: preferred for new connections"
                        : "rebalancing: gets almost no new connections")
                .findFirst();
    }
}
