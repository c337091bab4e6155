// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** How packets reach the targets in {@link Mode#DSR}. */
public enum Encapsulation {
    /** By their MAC addresses, so targets must be on a link of the balancer. */
    NONE,
    /** Inside an outer IP header of the target's family. */
    IPIP,
    /** Inside a UDP datagram: Generic UDP Encapsulation. */
    GUE
}
