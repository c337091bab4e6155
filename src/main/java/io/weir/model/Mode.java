// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** How the packets of a proxy reach its targets, and how the answers come back. */
public enum Mode {
    /** Targets see the client's address, so their route to the client must lead through the balancer. */
    NAT,
    /** Targets see an address of the balancer as the source, and reply to that address. */
    FULL_NAT,
    /** Direct server return: targets have the VIP themselves, and their replies bypass the balancer. */
    DSR
}
