// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import io.weir.engine.DataplaneException;
import io.weir.engine.facts.State;
import io.weir.engine.image.ActiveFlows;
import io.weir.engine.plan.ImagePlan;
import io.weir.engine.plan.ReuseDelay;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Checks whether flows still use a removed target, or an interface that has lost its listeners. The checks are
 * rate-limited, because they block the engine's thread.
 */
final class RetirementChecks {

    private static final long INTERVAL_MS = 5_000;

    /** The pause after a scan of the flow table is at least this multiple of the scan's duration. */
    private static final int PAUSE_FACTOR = 20;

    private final ActiveFlows flows;
    private final Consumer<String> errors;
    private long nextScanAt = Long.MIN_VALUE;
    private long nextIdleCheck = Long.MIN_VALUE;

    RetirementChecks(ActiveFlows flows, Consumer<String> errors) {
        this.flows = flows;
        this.errors = errors;
    }

    boolean isDue(long now) {
        return now >= nextScanAt;
    }

    Map<Integer, Duration> oldestFlows(long now) {
        long startNanos = System.nanoTime();
        try {
            return flows.oldestFlows();
        } finally {
            long elapsedMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
            nextScanAt = now + Math.max(INTERVAL_MS, PAUSE_FACTOR * elapsedMs);
        }
    }

    /** Returns the indices of removed targets that have no flows left. Returns nothing until a check is due. */
    Set<Integer> idleTargets(ImagePlan plan, State state, long now) {
        if (state.desired().isEmpty() || now < nextIdleCheck) {
            return Set.of();
        }
        nextIdleCheck = now + INTERVAL_MS;
        Set<Integer> idle = new HashSet<>();
        try {
            for (int index : ReuseDelay.targetsToCheck(plan.ids(), state.settings(), now)) {
                if (flows.flowsOn(index) <= 0) {
                    idle.add(index);
                }
            }
        } catch (DataplaneException e) {
            errors.accept(String.valueOf(e.getMessage()));
        }
        return idle;
    }
}
