// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

/** Looks up a target's open connections and connection limit by the target's index. Thread-safe. */
public interface TargetLoads {

    int open(int target);

    /** The target's connection limit, or 0 for none. If several proxies set a limit, the lowest one applies. */
    int limit(int target);
}
