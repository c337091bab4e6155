// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.client;

import io.weir.cli.CommandFailure;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Detects a frozen node by probing it while a request is pending. A frozen node's kernel still accepts connections, so
 * the request would hang. A short request timeout is no option, as some requests take a minute.
 */
record FrozenNodeDetector(Duration interval, Duration timeout) {

    static final FrozenNodeDetector DEFAULT = new FrozenNodeDetector(Duration.ofSeconds(2), Duration.ofSeconds(6));

    /**
     * Probes the node on another thread until the request completes.
     *
     * @param timesOut sends a probe with the given timeout, and returns whether it timed out
     * @param frozen supplies the failure that completes the request if a probe times out
     */
    void watch(CompletableFuture<?> request, Predicate<Duration> timesOut, Supplier<CommandFailure> frozen) {
        Thread.ofPlatform().daemon().start(() -> {
            while (outlastsInterval(request)) {
                if (timesOut.test(timeout)) {
                    request.completeExceptionally(frozen.get());
                }
            }
        });
    }

    private boolean outlastsInterval(CompletableFuture<?> request) {
        try {
            request.get(interval.toMillis(), TimeUnit.MILLISECONDS);
            return false;
        } catch (TimeoutException waiting) {
            return true;
        } catch (ExecutionException | InterruptedException ended) {
            return false;
        }
    }
}
