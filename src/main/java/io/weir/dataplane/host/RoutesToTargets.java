// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.host;

import io.weir.linux.net.InterfaceAddresses;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.RoutingTable;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Looks up this host's routes to targets, in the network namespace of the calling thread. The results are cached, so use
 * an instance only briefly.
 */
public final class RoutesToTargets implements AutoCloseable {

    private final RoutingTable table = new RoutingTable();
    private final List<Cidr> networks;

    /** Many proxies can share a target, and each lookup takes two system calls. */
    private final Map<Endpoint, Optional<Route>> cache = new HashMap<>();

    /** A route to a target. {@code network} is the subnet that this host shares with the target, if any. */
    public record Route(IpAddress source, Optional<Cidr> network) {

        public boolean isInNetwork(IpAddress address) {
            return network.filter(subnet -> subnet.contains(address)).isPresent();
        }
    }

    public RoutesToTargets() {
        this(readNetworks());
    }

    /** @param networks the result of {@link #readNetworks} */
    public RoutesToTargets(List<Cidr> networks) {
        this.networks = networks;
    }

    /** Returns this host's subnets, longest prefix first. Takes milliseconds on a host with many VIPs. */
    public static List<Cidr> readNetworks() {
        return InterfaceAddresses.assigned().stream()
                .map(local -> new Cidr(IpAddress.ofBytes(local.address()), local.prefixLength()))
                .filter(network ->
                        network.prefixLength() < network.address().family().bits())
                .distinct()
                .sorted(Comparator.comparingInt(Cidr::prefixLength).reversed())
                .toList();
    }

    public Optional<Route> to(Endpoint target) {
        return cache.computeIfAbsent(target, this::lookUp);
    }

    private Optional<Route> lookUp(Endpoint target) {
        IpAddress address = target.address();
        int zone = target.zone()
                .map(name -> NetworkInterfaces.index(name).orElse(0))
                .orElse(0);
        return table.sourceTo(address.bytes(), zone).map(source -> route(source, address));
    }

    /** Returns the route to a target, even if the target is on this host. */
    public Optional<Route> toLocalOrRemote(Endpoint target) {
        return to(target)
                .or(() -> table.sourceToLocal(target.address().bytes()).map(source -> route(source, target.address())));
    }

    private Route route(byte[] source, IpAddress target) {
        return new Route(
                IpAddress.ofBytes(source),
                networks.stream().filter(network -> network.contains(target)).findFirst());
    }

    @Override
    public void close() {
        table.close();
    }
}
