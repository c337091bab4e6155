// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.plan;

/** How the slots of a group's lookup table are assigned to its targets. */
public enum TableOrder {
    /** Maglev hashing of the targets' addresses and ports. */
    BY_ENDPOINT,
    /** Maglev hashing that ignores the targets' ports, so that all groups send a client to the same host. */
    BY_HOST,
    /** Weighted round robin. It matches the weights exactly, so the least-connections algorithm uses it too. */
    ROUND_ROBIN
}
