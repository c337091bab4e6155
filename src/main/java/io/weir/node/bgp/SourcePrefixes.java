// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.List;
import java.util.stream.Stream;

/**
 * Lists the prefixes to announce by BGP, so that replies reach this node in full NAT mode. Each node announces its own
 * NAT addresses (such as 10.9.0.1/32) and the shared NAT network (10.9.0.0/24). If a node fails, replies to its
 * addresses follow the /24 route to the other nodes.
 *
 * <p>Limitation: after a failover, a PROXY protocol connection can stall if its target runs on this host. The target
 * still replies to the failed node's address, so each reply goes out to the router and comes back. It then arrives on
 * the wrong interface, and Weir's TCP state tracking ignores it as possibly forged.
 */
public final class SourcePrefixes {

    private SourcePrefixes() {}

    public static List<Cidr> of(Desired desired) {
        Settings settings = desired.settings();
        if (settings.sourceNetworks().isEmpty()) {
            return List.of();
        }
        Stream<Cidr> hostRoutes = desired.proxies().stream()
                .filter(Proxy::translatesSource)
                .flatMap(proxy -> proxy.sourceAddresses(settings).stream())
                .filter(settings::isInSourceNetwork)
                .distinct()
                .sorted()
                .map(Cidr::of);
        return Stream.concat(hostRoutes, settings.sourceNetworks().stream()).toList();
    }
}
