// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.List;
import java.util.stream.Stream;

/**
 * The BGP routes that bring full NAT replies back to this node. The node announces each of its NAT source addresses. It
 * also announces the enclosing networks, so that it can receive the replies for a peer that has failed.
 *
 * <p>Limitation: a PROXY protocol connection taken over from a failed peer can stall if its target runs on this node.
 * The target still replies to the peer's NAT address, so the replies go out to the router, which may send them back.
 * They then arrive on an unexpected interface, so Weir's TCP state tracking ignores them as possibly forged.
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
