package io.weir.node.host;

import io.weir.config.setup.Network.IfAddress;
import io.weir.linux.net.InterfaceAddresses;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.linux.net.RoutingTable;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A snapshot of this host's addresses.
 *
 * @param all the addresses of all interfaces
 * @param ethernet the addresses of Ethernet interfaces, each with its interface name. Loopback, dummy and tunnel
 *     interfaces are left out
 * @param networks the subnets of the Ethernet addresses. A /32 or /128 is left out, because it may be a VIP that only
 *     the master has
 */
public record HostAddresses(Set<IpAddress> all, Map<IpAddress, String> ethernet, Set<Cidr> networks) {

    private static final Logger LOG = LoggerFactory.getLogger(HostAddresses.class);

    /** Reads the addresses of the calling thread's network namespace. */
    public static HostAddresses read() {
        Map<Integer, String> names = ethernetLinks();
        HostAddresses host = new HostAddresses(new HashSet<>(), new HashMap<>(), new HashSet<>());
        for (InterfaceAddresses.Assigned local : InterfaceAddresses.assigned()) {
            IpAddress address = IpAddress.ofBytes(local.address());
            String name = names.get(local.interfaceIndex());
            host.all.add(address);
            if (name != null) {
                host.ethernet.put(address, name);
            }
            if (name != null && local.prefixLength() < address.family().bits()) {
                host.networks.add(new Cidr(address, local.prefixLength()));
            }
        }
        return host;
    }

    /** Returns all addresses of the calling thread's network namespace, with their interfaces. */
    public static List<IfAddress> assigned() {
        return assignedTo(NetworkLink.all().stream()
                .collect(Collectors.toMap(NetworkLink::index, NetworkLink::name, (_, later) -> later)));
    }

    /** Returns the addresses of these interfaces. {@code links} maps each interface index to its name. */
    static List<IfAddress> assignedTo(Map<Integer, String> links) {
        return InterfaceAddresses.assigned().stream()
                .flatMap(local -> {
                    IpAddress address = IpAddress.ofBytes(local.address());
                    return Stream.ofNullable(links.get(local.interfaceIndex()))
                            .map(name -> new IfAddress(name, address, new Cidr(address, local.prefixLength())));
                })
                .toList();
    }

    static Map<Integer, String> ethernetLinks() {
        return NetworkLink.all().stream()
                .filter(link -> link.hardwareType() == NetworkInterfaces.ARPHRD_ETHER && !link.isKind("dummy"))
                .collect(Collectors.toMap(NetworkLink::index, NetworkLink::name, (_, later) -> later));
    }

    public boolean has(IpAddress address) {
        return address.isLoopback() || all.contains(address);
    }

    public Set<IpAddress.Family> remoteFamilies(Collection<Endpoint> targets) {
        Set<IpAddress.Family> families = EnumSet.noneOf(IpAddress.Family.class);
        for (Endpoint target : targets) {
            if (!families.contains(target.address().family()) && !has(target.address())) {
                families.add(target.address().family());
            }
        }
        return families;
    }

    /** Returns the Ethernet interface that has this address. That interface answers its ARP and NDP requests. */
    public Optional<String> interfaceOf(IpAddress address) {
        return Optional.ofNullable(ethernet.get(address));
    }

    Optional<String> linkOf(IpAddress address) {
        return networks.stream()
                .filter(network -> network.contains(address))
                .flatMap(network -> ethernet.keySet().stream().filter(network::contains))
                .findFirst()
                .flatMap(this::interfaceOf);
    }

    public boolean isOnLink(IpAddress address) {
        return networks.stream().anyMatch(network -> network.contains(address));
    }

    /**
     * Whether a caller's source address belongs to this host's network namespace. A remote caller cannot fake this,
     * because the kernel drops incoming packets that have a local source address.
     *
     * @return false if the kernel cannot be queried
     */
    public static boolean isLocalCaller(IpAddress address) {
        if (address.isLoopback()) {
            return true;
        }
        if (address.isLinkLocal()) {
            return false; // treat the caller as remote, because another host may have the same link-local address
        }
        try (RoutingTable routes = new RoutingTable()) {
            return routes.isLocal(address.bytes());
        } catch (RuntimeException e) { // for example, too many open files
            LOG.debug("cannot find out whether {} is an address of this host: {}", address, e.getMessage());
            return false;
        }
    }
}
