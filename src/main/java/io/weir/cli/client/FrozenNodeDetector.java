// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.client;

import io.weir.model.Interrupts;
import java.time.Duration;
import java.util.function.Predicate;

/**
 * Checks that a node still responds while a request is pending. A request to a frozen node would hang, because the
 * kernel still accepts the connection. A short request timeout is no solution, because some requests take a minute.
 */
record FrozenNodeDetector(Duration interval, Duration timeout) {

    static final FrozenNodeDetector DEFAULT = new FrozenNodeDetector(Duration.ofSeconds(2), Duration.ofSeconds(6));

    /**
     * Probes the node on another thread until the request's thread ends.
     *
     * @param timesOut sends a probe with the given timeout, and returns whether it timed out
     * @param onFrozen runs if a probe times out
     */
    void watch(Thread request, Predicate<Duration> timesOut, Runnable onFrozen) {
        Interrupts.Wait probing = () -> {
            while (!request.join(interval)) {
                if (timesOut.test(timeout)) {
                    onFrozen.run();
                    return;
                }
            }
        };
        Thread.ofPlatform().daemon().start(() -> Interrupts.await(probing));
    }
}
