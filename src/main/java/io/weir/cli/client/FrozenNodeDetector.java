// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.client;

import io.weir.cli.CommandFailure;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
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
     * Runs a request on another thread, and waits for its result.
     *
     * @param timesOut sends a probe with the given timeout, and returns whether it timed out
     * @param frozen supplies the failure to throw if a probe times out
     */
    <T> T await(Callable<T> request, Predicate<Duration> timesOut, Supplier<CommandFailure> frozen) throws IOException {
        FutureTask<T> result = new FutureTask<>(request);
        Thread.ofPlatform().daemon().start(result);
        Thread.ofPlatform().daemon().start(() -> {
            while (outlastsInterval(result)) {
                if (timesOut.test(timeout)) {
                    result.cancel(false);
                    return;
                }
            }
        });
        try {
            return result.get();
        } catch (CancellationException probeTimedOut) {
            throw frozen.get();
        } catch (ExecutionException failed) {
            if (failed.getCause() instanceof IOException cause) {
                throw cause;
            }
            throw failed.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(failed);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw CommandFailure.failed("interrupted before the node responded", interrupted);
        }
    }

    private boolean outlastsInterval(FutureTask<?> request) {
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
