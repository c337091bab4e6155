// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

/** Looks up a target's open connections and connection limit by the target's index. Thread-safe. */
public interface TargetLoads {

    int open(int target);

    /** The lowest limit that any proxy sets for the target; 0 for no limit. */
    int limit(int target);
}
