// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.List;
import java.util.stream.Stream;

/**
 * The BGP routes that bring the targets' replies back in full NAT. Each node announces host routes for its own NAT
 * source addresses. It also announces the enclosing networks, so that it can receive the replies for a failed peer.
 *
 * <p>Limitation: suppose that node A is down and a target runs on node B. The router may send the target's replies back
 * to B. They arrive on an unexpected interface, so B treats them as forged and does not track their TCP state. PROXY
 * protocol connections need that state, so they can stall.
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
