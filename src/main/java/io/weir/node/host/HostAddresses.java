package io.weir.node.host;

import io.weir.config.setup.Network.Held;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.linux.net.OwnAddresses;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The addresses of this host at one moment.
 *
 * @param all on any interface
 * @param ethernet the interface of each address on a link with neighbours, so not on {@code lo}, a dummy or a tunnel
 * @param networks of those addresses
 */
public record HostAddresses(Set<IpAddress> all, Map<IpAddress, String> ethernet, Set<Cidr> networks) {

    /** Reads those of the calling thread's network namespace. */
    public static HostAddresses read() {
        Map<Integer, String> names = ethernetLinks();
        HostAddresses host = new HostAddresses(new HashSet<>(), new HashMap<>(), new HashSet<>());
        for (OwnAddresses.Held own : OwnAddresses.held()) {
            IpAddress address = IpAddress.ofBytes(own.address());
            String name = names.get(own.interfaceIndex());
            host.all.add(address);
            if (name != null) {
                host.ethernet.put(address, name);
                host.networks.add(new Cidr(address, own.prefixLength()));
            }
        }
        return host;
    }

    /** Returns all addresses of the calling thread's network namespace, with their interfaces. */
    public static List<Held> held() {
        return heldBy(NetworkLink.all().stream()
                .collect(Collectors.toMap(NetworkLink::index, NetworkLink::name, (_, later) -> later)));
    }

    /** @param links the names of the wanted interfaces, by index */
    static List<Held> heldBy(Map<Integer, String> links) {
        return OwnAddresses.held().stream()
                .flatMap(own -> {
                    IpAddress address = IpAddress.ofBytes(own.address());
                    return Stream.ofNullable(links.get(own.interfaceIndex()))
                            .map(name -> new Held(name, address, new Cidr(address, own.prefixLength())));
                })
                .toList();
    }

    /** The names of the interfaces that have neighbours, by their indices. */
    static Map<Integer, String> ethernetLinks() {
        return NetworkLink.all().stream()
                .filter(link -> link.hardwareType() == NetworkInterfaces.ARPHRD_ETHER && !link.isKind("dummy"))
                .collect(Collectors.toMap(NetworkLink::index, NetworkLink::name, (_, later) -> later));
    }

    /** Whether packets to the address end here. */
    public boolean has(IpAddress address) {
        return address.isLoopback() || all.contains(address);
    }

    /** The address families of the targets that are on other hosts. */
    public Set<IpAddress.Family> remoteFamilies(Collection<Endpoint> targets) {
        return targets.stream()
                .map(Endpoint::address)
                .filter(address -> !has(address))
                .map(IpAddress::family)
                .collect(Collectors.toSet());
    }

    /** The interface whose neighbours ask for this address of the host. */
    public Optional<String> answering(IpAddress address) {
        return Optional.ofNullable(ethernet.get(address));
    }

    /** An interface in whose network the address lies. */
    Optional<String> linkOf(IpAddress address) {
        return networks.stream()
                .filter(network -> network.contains(address))
                .flatMap(network -> ethernet.keySet().stream().filter(network::contains))
                .findFirst()
                .flatMap(this::answering);
    }

    /** Whether neighbours would ask for the address, because it lies in a network that this host shares with them. */
    public boolean isOnLink(IpAddress address) {
        return networks.stream().anyMatch(network -> network.contains(address));
    }
}
