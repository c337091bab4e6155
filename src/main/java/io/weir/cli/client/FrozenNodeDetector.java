// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.client;

import io.weir.model.Interrupts;
import java.time.Duration;
import java.util.function.Predicate;

/**
 * Detects a frozen node by probing it while a request is pending. A frozen node's kernel still accepts connections, so
 * the request would hang. A short timeout would not work, because some requests take a minute.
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
