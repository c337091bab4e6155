// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import io.weir.engine.image.ActiveFlows;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Limits how often the flow table is searched for connections of retiring interfaces, because each search blocks the engine. */
final class RetirementChecks {

    private static final long INTERVAL_MS = 5_000;

    /** The pause after a walk is at least this many times as long as the walk. */
    private static final int PAUSE_FACTOR = 20;

    private final ActiveFlows flows;
    private long nextAt = Long.MIN_VALUE;

    RetirementChecks(ActiveFlows flows) {
        this.flows = flows;
    }

    boolean isDue(long now) {
        return now >= nextAt;
    }

    Map<Integer, Duration> oldestFlows(long now) {
        long began = System.nanoTime();
        try {
            return flows.oldestFlows();
        } finally {
            long tookMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - began);
            nextAt = now + Math.max(INTERVAL_MS, PAUSE_FACTOR * tookMs);
        }
    }
}
