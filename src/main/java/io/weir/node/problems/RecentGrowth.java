// SPDX-License-Identifier: Apache-2.0
package io.weir.node.problems;

/** Detects that an error counter has grown in the last 30 seconds. Not thread-safe. */
final class RecentGrowth {

    /** Long enough that a warning does not flap while a client retries. */
    private static final long REPORT_FOR_MS = 30_000;

    private long lastCount = Long.MAX_VALUE; // the first reading is only a baseline
    private long reportUntil = Long.MIN_VALUE;

    /** Records a reading, and returns whether the counter has grown recently. */
    boolean update(long count, long nowMs) {
        if (count > lastCount) {
            reportUntil = nowMs + REPORT_FOR_MS;
        }
        lastCount = count;
        return nowMs <= reportUntil;
    }
}
