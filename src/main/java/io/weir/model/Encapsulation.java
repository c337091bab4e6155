// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** How packets reach the targets in {@link Mode#DSR}. */
public enum Encapsulation {
    /** No tunnel: frames go to the target's MAC address, so targets must be on the same link as the balancer. */
    NONE,
    /** Packets are wrapped in an outer IP header of the target's address family. */
    IPIP,
    /** Generic UDP Encapsulation: each packet is wrapped in a UDP datagram. */
    GUE
}
