// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Makes a starting node wait while its peers hold orphans. An orphan is a replica of a connection whose owner, the node
 * that forwarded it, is down. Only an owner sends its connections to other nodes. So the starting node cannot get an
 * orphan until the owner returns or a peer becomes the new owner.
 *
 * <p>The peers are polled in the background. Not thread-safe.
 */
final class OrphanWait {

    private static final long RETRY_MILLIS = 250;
    private static final Optional<String> NOT_QUERIED =
            Optional.of("the peers have not yet reported whose connections they hold");

    private final Supplier<Optional<String>> query;
    private CompletableFuture<Optional<String>> pendingQuery = CompletableFuture.completedFuture(NOT_QUERIED);
    private Optional<String> lastResult = NOT_QUERIED;
    private boolean hasQueried;

    /** @param query returns a message if a peer holds orphans; may take seconds */
    OrphanWait(Supplier<Optional<String>> query) {
        this.query = query;
    }

    /** Does not block. */
    Optional<String> obstacle() {
        if (pendingQuery.isDone() && pendingQuery.join().isPresent()) {
            lastResult = pendingQuery.join();
            long delay = hasQueried ? RETRY_MILLIS : 0;
            hasQueried = true;
            Executor later = CompletableFuture.delayedExecutor(delay, TimeUnit.MILLISECONDS, Thread.ofVirtual()::start);
            pendingQuery = CompletableFuture.supplyAsync(query, later)
                    .exceptionally(failed -> Optional.of("cannot query the peers: " + failed));
        }
        return pendingQuery.getNow(lastResult);
    }
}
