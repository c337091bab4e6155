// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Delays a node's readiness at startup until its peers have taken over the connections of dead nodes ("orphans"). Peers
 * replicate only the connections that they own, so the starting node would otherwise miss the orphans. Not thread-safe.
 */
final class OrphanWait {

    private static final long RETRY_MILLIS = 250;
    private static final Optional<String> NOT_QUERIED =
            Optional.of("the peers have not yet reported whose connections they hold");

    private final Supplier<Optional<String>> query;
    private CompletableFuture<Optional<String>> pendingQuery = CompletableFuture.completedFuture(NOT_QUERIED);
    private Optional<String> lastResult = NOT_QUERIED;
    private long delayMillis;

    /** @param query asks the peers whether startup must wait, and returns the reason. It may block for seconds */
    OrphanWait(Supplier<Optional<String>> query) {
        this.query = query;
    }

    /** Returns the reason why startup must still wait, if any. Does not block. */
    Optional<String> blocker() {
        if (pendingQuery.isDone() && pendingQuery.join().isPresent()) {
            lastResult = pendingQuery.join();
            Executor delayed =
                    CompletableFuture.delayedExecutor(delayMillis, TimeUnit.MILLISECONDS, Thread.ofVirtual()::start);
            delayMillis = RETRY_MILLIS;
            pendingQuery = CompletableFuture.supplyAsync(query, delayed)
                    .exceptionally(e -> Optional.of("cannot query the peers: " + e));
        }
        return pendingQuery.getNow(lastResult);
    }
}
