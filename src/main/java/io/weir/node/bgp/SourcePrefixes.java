// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.List;
import java.util.stream.Stream;

/**
 * The routes for the targets' replies in full NAT. Each node announces its own source addresses, and the source
 * networks, which contain the source addresses of all nodes. Routers prefer the longest prefix, so a reply goes to the
 * node that opened the connection. If that node is gone, the reply goes to any other node, which has a replica of the
 * connection.
 */
public final class SourcePrefixes {

    private SourcePrefixes() {}

    /** Returns a host route for each source address that lies in a source network, followed by those networks. */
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
