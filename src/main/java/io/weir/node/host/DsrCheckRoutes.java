// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.config.setup.Network;
import io.weir.dataplane.maps.CheckTable;
import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import java.io.IOException;
import java.net.BindException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Routes health checks in direct server return. A check is sent to the target with the VIP as its destination address,
 * just like a client's packet.
 */
public record DsrCheckRoutes(CheckTable table) {

    public void put(int ownPort, Endpoint target, Listen listen, DirectReturn directReturn) throws IOException {
        IpAddress vip = listen.addresses().stream()
                .filter(address -> address.family() == target.address().family())
                .findFirst()
                .or(listen::address)
                .orElseThrow();
        if (vip.family() == target.address().family()) {
            table.put(ownPort, target, vip, directReturn, Optional.empty());
        } else if (directReturn.isTunnel()) {
            table.put(ownPort, target, vip, directReturn, Optional.of(client(listen, vip)));
        }
    }

    /**
     * Chooses the health check's source address from the listener's interfaces, so that the data path sees the replies.
     * Prefers short prefixes, because a /32 or /128 is probably another VIP.
     */
    private static IpAddress client(Listen listen, IpAddress vip) throws IOException {
        List<String> interfaces = listen.interfacesAmong(HostListeners.networks());
        return HostAddresses.held().stream()
                .filter(own -> interfaces.contains(own.interfaceName()))
                .sorted(Comparator.comparing(own -> own.network().prefixLength()))
                .map(Network.Held::address)
                .filter(own -> own.family() == vip.family() && !own.equals(vip) && !own.isLinkLocal())
                .findFirst()
                .orElseThrow(() -> new BindException("this host has no address from which to check the VIP " + vip
                        + ": give " + interfaces.stream().findFirst().orElse("an interface") + " one of that family"));
    }
}
