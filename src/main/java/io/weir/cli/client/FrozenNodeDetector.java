// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.client;

import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Probes a node while a request is pending, to detect that its process is frozen. A frozen node's kernel still accepts
 * connections, so no error occurs. A short request timeout would not work, as some valid requests take a minute.
 */
record FrozenNodeDetector(Duration interval, Duration timeout) {

    static final FrozenNodeDetector DEFAULT = new FrozenNodeDetector(Duration.ofSeconds(2), Duration.ofSeconds(6));

    /**
     * Runs a request on another thread, and waits for its result.
     *
     * @param timesOut sends a probe with the given timeout, and returns whether it timed out
     * @param frozen supplies the failure to throw if a probe times out
     */
    <T> T await(Supplier<T> request, Predicate<Duration> timesOut, Supplier<CommandFailure> frozen) {
        CompletableFuture<T> result =
                CompletableFuture.supplyAsync(request, Thread.ofPlatform().daemon()::start);
        CompletableFuture<Object> first = CompletableFuture.anyOf(result, watch(result, timesOut));
        try {
            first.get();
            if (!result.isDone()) {
                throw frozen.get();
            }
            return result.get();
        } catch (ExecutionException failed) {
            throw failed.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(failed);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new CommandFailure(ExitCode.FAILED, "interrupted before the node responded", interrupted);
        }
    }

    /** Completes when the request has ended, or a probe has timed out. */
    private CompletableFuture<Void> watch(CompletableFuture<?> request, Predicate<Duration> timesOut) {
        return CompletableFuture.runAsync(
                () -> {
                    boolean isFrozen = false;
                    while (!isFrozen && outlastsInterval(request)) {
                        isFrozen = timesOut.test(timeout);
                    }
                },
                Thread.ofPlatform().daemon()::start);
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
