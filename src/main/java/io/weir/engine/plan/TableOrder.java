// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.plan;

/** How the targets of a group are placed in its table. */
public enum TableOrder {
    /** By Maglev, from their addresses and ports. */
    BY_ENDPOINT,
    /** By Maglev, from their addresses alone, so that a client has the same host in all groups. */
    BY_HOST,
    /** In their turns. Least connections has such a table too, because it gives the exact weights. */
    IN_TURNS
}
