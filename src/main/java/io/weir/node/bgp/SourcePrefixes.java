// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.List;
import java.util.stream.Stream;

/**
 * The BGP routes for replies in full NAT. Each node announces a host route for each of its NAT source addresses. It
 * also announces the enclosing networks, so that it can receive a failed peer's replies.
 *
 * <p>Limitation: PROXY protocol connections of a failed peer can stall if their target runs on this node. The target's
 * replies go out to the router, which may send them back here. They then arrive on an unexpected interface, so Weir
 * treats them as forged and does not update the connection's TCP state.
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
