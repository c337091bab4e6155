// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.config.setup.Network;
import io.weir.dataplane.maps.CheckTable;
import io.weir.engine.CachedRead;
import io.weir.model.Cidr;
import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import java.io.IOException;
import java.net.BindException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Makes health checks of DSR targets use the VIP as their destination, as client traffic does. */
public final class DsrCheckRoutes {

    /** The host's addresses are cached, because reading hundreds of VIPs for every check would be too slow. */
    private static final Duration MAX_AGE = Duration.ofSeconds(1);

    private final CheckTable table;
    private final CachedRead<Map<String, Set<Cidr>>> networks =
            new CachedRead<>(HostListeners::networks, MAX_AGE, System::nanoTime);
    private final CachedRead<List<Network.IfAddress>> addresses =
            new CachedRead<>(DsrCheckRoutes::addressesByPrefixLength, MAX_AGE, System::nanoTime);

    public DsrCheckRoutes(CheckTable table) {
        this.table = table;
    }

    private static List<Network.IfAddress> addressesByPrefixLength() {
        return HostAddresses.assigned().stream()
                .sorted(Comparator.comparing(local -> local.network().prefixLength()))
                .toList();
    }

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
    private IpAddress sourceAddress(Listen listen, IpAddress vip) throws IOException {
        List<String> interfaces = listen.interfacesAmong(networks.get());
        return addresses.get().stream()
                .filter(local -> interfaces.contains(local.interfaceName()))
                .map(Network.IfAddress::address)
                .filter(local -> local.family() == vip.family() && !local.equals(vip) && !local.isLinkLocal())
                .findFirst()
                .orElseThrow(() -> new BindException("this host has no address from which to check the VIP " + vip
                        + ": give " + interfaces.stream().findFirst().orElse("an interface") + " one of that family"));
    }
}
