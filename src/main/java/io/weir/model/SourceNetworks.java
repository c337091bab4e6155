// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Validates the {@code :source-networks} setting. */
public final class SourceNetworks {

    /** The shortest IPv4 prefix to announce by BGP. A shorter one is probably a typo, and would hijack traffic. */
    private static final int MIN_PREFIX_V4 = 16;

    private static final int MIN_PREFIX_V6 = 48;

    private SourceNetworks() {}

    /** Returns a warning if connections with this NAT source address break when BGP moves them to another node. */
    public static Optional<String> risk(IpAddress address, Proxy proxy, Settings settings) {
        if (proxy.sourceAddresses(settings).stream().noneMatch(listed -> listed.family() == address.family())) {
            return Optional.of("connections of " + proxy.name() + " end when routers send them to another node: write"
                    + " :source-addresses with an address that only this node has, in one of the :source-networks");
        }
        String subject = "the source address " + address + " of " + proxy.name();
        boolean isSetByProxy = proxy.option(ProxyOption.SOURCE_ADDRESSES).isPresent();
        if (proxy.listen().addresses().contains(address) || (settings.revisions() && isSetByProxy)) {
            return Optional.of(subject + " is the same on all nodes, so handshakes fail if the reply reaches another"
                    + " node: write a different address in each node's :settings, and none in the proxy");
        }
        if (settings.isInSourceNetwork(address)) {
            return Optional.empty();
        }
        return Optional.of(subject + " reaches only one node, so its connections end if that node dies: write"
                + " :source-networks with an unused prefix, and give each node :source-addresses in it");
    }

    static void check(List<Cidr> networks) {
        Set<Cidr> seen = new HashSet<>();
        for (Cidr network : networks) {
            IpAddress address = network.address();
            int minLength = address.family() == IpAddress.Family.V4 ? MIN_PREFIX_V4 : MIN_PREFIX_V6;
            if (network.prefixLength() < minLength || network.equals(Cidr.of(address))) {
                throw new IllegalArgumentException("the prefix length of a source network is " + minLength + " to "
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
