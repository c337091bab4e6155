// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.List;
import java.util.stream.Stream;

/**
 * Routes full NAT replies back to this node, using BGP. Each node announces host routes for its NAT addresses, plus the
 * whole NAT network. If a node fails, replies to its addresses follow the network route to the other nodes.
 *
 * <p>After such a failover, PROXY protocol connections to a target on this host can stall. The target still replies to
 * the failed node's NAT address, so the replies take a detour through the router. They return on an unexpected
 * interface, so Weir's TCP state tracking ignores them as possibly forged.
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
