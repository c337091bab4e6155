// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.plan;

/** How the slots of a group's lookup table are assigned to its targets. */
public enum TableOrder {
    /** Maglev hashing of the targets' addresses and ports. */
    BY_ENDPOINT,
    /** Ignores ports, so that a client reaches the same server for every service. */
    BY_HOST,
    /** Weighted round robin. */
    ROUND_ROBIN
}
