// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** The rules for {@link Settings#sourceNetworks}. */
final class SourceNetworks {

    /** A shorter prefix is most likely a typo, and announcing it would attract the traffic of many other hosts. */
    private static final int SHORTEST_V4 = 16;

    private static final int SHORTEST_V6 = 48;

    private SourceNetworks() {}

    static void check(List<Cidr> networks) {
        Set<Cidr> seen = new HashSet<>();
        for (Cidr network : networks) {
            IpAddress address = network.address();
            int shortest = address.family() == IpAddress.Family.V4 ? SHORTEST_V4 : SHORTEST_V6;
            if (network.prefixLength() < shortest || network.equals(Cidr.of(address))) {
                throw new IllegalArgumentException("the prefix length of a source network is " + shortest + " to "
                        + (address.family().bits() - 1) + ", not " + network.prefixLength());
            }
            if (address.isLoopback() || address.isUnspecified() || address.isMulticast() || address.isLinkLocal()) {
                throw new IllegalArgumentException(network + " cannot be routed; write an unused unicast prefix");
            }
            if (!seen.add(network)) {
                throw new IllegalArgumentException(network + " is listed twice");
            }
        }
    }
}
