// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.List;
import java.util.stream.Stream;

/**
 * The BGP routes for the targets' replies in full NAT. Each node announces a host route for each of its NAT source
 * addresses, so replies reach the node that opened the connection. Each node also announces the networks that contain
 * all nodes' source addresses. If a node fails, its replies thus reach a peer, which has a replica of the connection.
 *
 * <p>Limitation: if a target runs on a node, its connections with a PROXY header can stall while a peer is down. The
 * router may send the target's replies back to the same node, where they arrive on an unexpected interface and look
 * forged. The node forwards them without updating the TCP state, so it misses the target's FIN. PROXY header handling
 * depends on that state.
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
