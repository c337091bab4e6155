// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.List;
import java.util.stream.Stream;

/**
 * The BGP routes for the targets' replies in full NAT. Each node announces a host route for each of its own NAT source
 * addresses. It also announces the networks that contain all nodes' source addresses. So a reply normally follows the
 * host route to the node that opened the connection. If that node is gone, the reply follows the network route to any
 * other node, which has a replica of the connection.
 *
 * <p>There is a limitation if a target runs on a node. While a peer is down, the router can send the target's replies
 * back to the target's own node. The replies then arrive on an interface that does not lead to the target, so they look
 * forged. The node forwards them, but does not update the connection's state, and so misses the target's FIN. The
 * handling of PROXY headers depends on that state, so a connection with a PROXY header can stall.
 */
public final class SourcePrefixes {

    private SourcePrefixes() {}

    public static List<Cidr> of(Desired desired) {
        Settings settings = desired.settings();
        if (settings.sourceNetworks().isEmpty()) {
            return List.of();
        }
        Stream<Cidr> own = desired.proxies().stream()
                .filter(Proxy::translatesSource)
                .flatMap(proxy -> proxy.sourceAddresses(settings).stream())
                .filter(settings::isInSourceNetwork)
                .distinct()
                .sorted()
                .map(Cidr::of);
        return Stream.concat(own, settings.sourceNetworks().stream()).toList();
    }
}
