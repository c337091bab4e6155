// SPDX-License-Identifier: Apache-2.0
package io.weir.config.setup;

import io.weir.model.Cidr;
import io.weir.model.Destination;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Describes the network path of a DSR tunnel from the load balancers to the servers.
 *
 * @param senders the prefixes from which the load balancers may send tunnel packets
 * @param mtu the size of the largest outer packet
 */
public record TunnelPath(List<Cidr> senders, int mtu) {

    /** The maximum MTU to assume. Even if this host uses jumbo frames, the routers on the path may not. */
    private static final int ETHERNET_MTU = 1500;

    /** Estimates the tunnel's MTU and possible source addresses. */
    public static TunnelPath fromThisHost(Proxy proxy, Settings settings) {
        List<Cidr> senders = new ArrayList<>();
        int mtu = ETHERNET_MTU;
        try {
            for (NetworkInterface link : linksToTargets(proxy)) {
                mtu = Math.min(mtu, link.getMTU());
                link.getInterfaceAddresses().stream()
                        .map(local -> new Cidr(IpAddress.of(local.getAddress()), local.getNetworkPrefixLength()))
                        .forEach(senders::add);
            }
        } catch (SocketException e) {
            throw new UncheckedIOException("cannot read this host's interfaces", e);
        }
        proxy.sourceAddresses(settings).forEach(source -> senders.add(Cidr.of(source)));
        for (var seed : settings.control().cluster().seeds()) {
            IpAddress.tryParse(seed.host()).map(Cidr::of).ifPresent(senders::add);
        }
        senders.removeIf(sender -> sender.address().isLinkLocal()
                || sender.address().isLoopback()
                || proxy.listen().addresses().stream().map(Cidr::of).anyMatch(sender::equals));
        return new TunnelPath(List.copyOf(senders), mtu);
    }

    private static List<NetworkInterface> linksToTargets(Proxy proxy) throws SocketException {
        List<NetworkInterface> links = new ArrayList<>();
        for (Optional<IpAddress> source : proxy.targets()
                .map(target -> sourceTowards(target.destination()))
                .distinct()
                .toList()) {
            if (source.isEmpty()) {
                return NetworkInterface.networkInterfaces().toList();
            }
            Stream.ofNullable(NetworkInterface.getByInetAddress(source.get().toInetAddress()))
                    .forEach(links::add);
        }
        return links;
    }

    /**
     * Returns this host's source address for the target. Connecting a UDP socket reveals it without sending a packet.
     */
    private static Optional<IpAddress> sourceTowards(Destination target) {
        if (!(target instanceof Destination.Fixed fixed)) {
            return Optional.empty();
        }
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(new InetSocketAddress(fixed.endpoint().address().toInetAddress(), 1));
            return Optional.of(IpAddress.of(socket.getLocalAddress()));
        } catch (IOException noRoute) {
            return Optional.empty();
        }
    }

    List<Cidr> senders(IpAddress.Family family) {
        return senders.stream()
                .filter(sender -> sender.address().family() == family)
                .filter(sender -> senders.stream()
                        .noneMatch(wider ->
                                wider.prefixLength() < sender.prefixLength() && wider.contains(sender.address())))
                .distinct()
                .toList();
    }
}
