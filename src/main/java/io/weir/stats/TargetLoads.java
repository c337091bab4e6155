// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

/** The open connections of each target, by its index, as they count against its limit. For any thread. */
public interface TargetLoads {

    int open(int target);

    /** The lowest that any proxy names; 0: none. */
    int limit(int target);
}
