// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.plan;

/** How the targets of a group are placed in its table. */
public enum TableOrder {
    /** Maglev hashing of the targets' addresses and ports. */
    BY_ENDPOINT,
    /** Maglev hashing of the addresses alone, so that a client gets the same host in all groups. */
    BY_HOST,
    /** Weighted round robin. Least connections uses such a table too, because it gives the exact weights. */
    ROUND_ROBIN
}
