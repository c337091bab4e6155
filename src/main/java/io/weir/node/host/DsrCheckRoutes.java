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

/** Makes health checks of DSR targets use the VIP as their destination, as client traffic does. */
public record DsrCheckRoutes(CheckTable table) {

    public void put(int localPort, Endpoint target, Listen listen, DirectReturn directReturn) throws IOException {
        IpAddress vip = listen.addresses().stream()
                .filter(address -> address.family() == target.address().family())
                .findFirst()
                .or(listen::address)
                .orElseThrow();
        if (vip.family() == target.address().family()) {
            table.put(localPort, target, vip, directReturn, Optional.empty());
        } else if (directReturn.isTunnel()) {
            table.put(localPort, target, vip, directReturn, Optional.of(sourceAddress(listen, vip)));
        }
    }

    /**
     * Picks a source address for the health check. It must be on a listening interface, so that the data path sees the
     * replies. Avoids a /32 or /128, which is probably another VIP.
     */
    private static IpAddress sourceAddress(Listen listen, IpAddress vip) throws IOException {
        List<String> interfaces = listen.interfacesAmong(HostListeners.networks());
        return HostAddresses.assigned().stream()
                .filter(local -> interfaces.contains(local.interfaceName()))
                .sorted(Comparator.comparing(local -> local.network().prefixLength()))
                .map(Network.IfAddress::address)
                .filter(local -> local.family() == vip.family() && !local.equals(vip) && !local.isLinkLocal())
                .findFirst()
                .orElseThrow(() -> new BindException("this host has no address from which to check the VIP " + vip
                        + ": give " + interfaces.stream().findFirst().orElse("an interface") + " one of that family"));
    }
}
