// SPDX-License-Identifier: Apache-2.0
package io.weir.config.setup;

import io.weir.config.setup.Network.IfAddress;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Warns about full NAT source addresses that are probably mistakes. These are only warnings, because this host cannot
 * see how other hosts are configured.
 */
public final class SourceWarnings {

    private SourceWarnings() {}

    /** Warns if a NAT source address is outside a server's subnet. The server's replies then need an extra route. */
    public static List<String> outsideSubnet(Desired desired, Network network) {
        Map<IpAddress, String> warnings = new LinkedHashMap<>();
        for (Proxy proxy : desired.proxies()) {
            for (IpAddress source : proxy.sourceAddresses(desired.settings())) {
                if (proxy.option(ProxyOption.MODE) == Mode.FULL_NAT && !isRouted(source, desired.settings(), network)) {
                    proxy.fixedEndpoints()
                            .filter(server -> !server.address().isLoopback() && !network.hasAddress(server.address()))
                            .filter(server -> server.address().family() == source.family())
                            .flatMap(server -> outsideSubnet(source, server, network).stream())
                            .findFirst()
                            .ifPresent(warning -> warnings.putIfAbsent(source, warning));
                }
            }
        }
        return List.copyOf(warnings.values());
    }

    /** Whether BGP or the {@code :address-hook} command routes a source address to this host. */
    private static boolean isRouted(IpAddress source, Settings settings, Network network) {
        return settings.isInSourceNetwork(source)
                || (settings.addressHook().isPresent()
                        && network.subnetOf(source).isEmpty());
    }

    /** Warns if the NAT source address is in the wrong subnet for this server. */
    private static Optional<String> outsideSubnet(IpAddress source, Endpoint server, Network network) {
        Optional<IfAddress> onLink = network.subnetOf(server.address());
        Optional<String> link = onLink.map(IfAddress::interfaceName).or(() -> network.interfaceTo(server));
        List<IfAddress> subnets = onLink.map(List::of)
                .orElseGet(() -> network.addresses().stream()
                        .filter(local -> link.equals(Optional.of(local.interfaceName())))
                        .filter(local ->
                                local.hasNeighbours() && local.address().family() == source.family())
                        .toList());
        if (subnets.isEmpty()
                || subnets.stream().anyMatch(local -> local.network().contains(source))) {
            return Optional.empty();
        }
        IfAddress local = subnets.getFirst();
        return Optional.of("warning: the source address " + source + " is outside " + local.network()
                + ", the subnet that leads to the server " + server.scopedAddress()
                + ": name a free address in that subnet with --source-address, or route the server's replies to "
                + source + " through " + local.interfaceName() + " of this host");
    }

    public static String alreadyInUse(IpAddress source) {
        return "warning: another host already has the source address " + source
                + ": name a free address with --source-address. Ignore this warning if the peer already uses the address as Weir's source address";
    }

    /**
     * Warns if the source address is a permanent address of this host, which cannot fail over. A /32 or /128 is assumed
     * to be a floating address.
     */
    static Optional<String> staticAddress(IpAddress source, Network network) {
        return network.addresses().stream()
                .filter(local -> local.address().equals(source) && local.hasNeighbours())
                .findFirst()
                .map(local -> "warning: this host has the source address " + source + " on " + local.interfaceName()
                        + ", and the peer will add it too as the master: name a free address with --source-address,"
                        + " unless keepalived has added it here");
    }
}
