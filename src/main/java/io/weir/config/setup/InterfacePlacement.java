package io.weir.config.setup;

import io.weir.config.setup.Network.Held;
import io.weir.config.setup.SetupRequest.Part;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Where what was wished for is on this host.
 *
 * @param clients the interface where clients of each VIP come in
 * @param own this host's address for its peer; empty without one
 * @param gateways the backends' default gateways, with this host's address in the same network
 * @param sources the same for the source addresses that were named, other than VIPs
 * @param hairpins the VIPs whose clients come in by a link that has backends
 * @param routed the VIPs that have a backend behind a router
 * @param routerId with BGP, an address of this host, if possible of IPv4
 * @param towardsTargets with BGP, this host's addresses that the backends answer
 */
record InterfacePlacement(
        Map<IpAddress, String> clients,
        Optional<IpAddress> own,
        Map<IpAddress, Held> gateways,
        Map<IpAddress, Held> sources,
        Set<IpAddress> hairpins,
        Set<IpAddress> routed,
        Optional<IpAddress> routerId,
        List<IpAddress> towardsTargets) {

    private static final int LINK_LOCAL_PREFIX = 64;
    private static final int POINT_TO_POINT_PREFIX = 31;

    /** @throws SetupException if the host does not tell enough */
    static InterfacePlacement of(SetupRequest wish, Network network) {
        RequestConflicts.refuse(wish);
        wish.vips().forEach(vip -> requireHostAddress(vip, network, Part.VIPS));
        wish.gateways().forEach(gateway -> requireHostAddress(gateway, network, Part.GATEWAYS));
        wish.targets().forEach(target -> requireHostAddress(target.address(), network, Part.TARGETS));
        wish.peer().ifPresent(peer -> requireHostAddress(peer, network, Part.PEER));
        Map<IpAddress, String> clients = new LinkedHashMap<>();
        wish.vips().forEach(vip -> clients.put(vip, wish.clients().orElseGet(() -> clients(vip, network))));
        clients.values().forEach(name -> requireAddress(name, network));
        wish.targets().forEach(target -> requireBackend(target, wish, network));
        Optional<IpAddress> own = wish.peer().map(peer -> own(peer, wish, network));
        Map<IpAddress, Held> gateways = new LinkedHashMap<>();
        if (wish.peer().isPresent() && wish.mode() == Mode.NAT) {
            families(wish).forEach(family -> requireGateway(family, wish));
            wish.gateways().forEach(gateway -> gateways.put(gateway, beside(gateway, wish, network)));
        }
        RequestConflicts.refuseUseless(wish);
        Set<IpAddress> hairpins = wish.vips().stream()
                .filter(vip -> wish.mode() == Mode.NAT
                        && targets(wish, vip.family())
                                .anyMatch(target -> !isHere(target, network)
                                        && inNetworkOf(target.address(), network)
                                                .filter(held ->
                                                        held.interfaceName().equals(clients.get(vip)))
                                                .isPresent()))
                .collect(Collectors.toSet());
        if (wish.isPair() && wish.mode() == Mode.FULL_NAT) {
            clients.forEach((vip, name) -> requireMovingSource(vip, name, wish, network));
        }
        Set<IpAddress> routed = wish.vips().stream()
                .filter(vip -> targets(wish, vip.family())
                        .anyMatch(target -> target.zone().isEmpty()
                                && inNetworkOf(target.address(), network).isEmpty()))
                .collect(Collectors.toSet());
        Optional<IpAddress> routerId = wish.peering()
                .flatMap(peering ->
                        peering.routers().stream()
                                .map(router -> besideRouter(router, network))
                                .sorted()
                                .toList()
                                .stream()
                                .findFirst());
        List<IpAddress> towardsTargets = families(wish)
                .flatMap(family -> targets(wish, family)
                        .flatMap(target -> towards(target.address(), wish, network).stream())
                        .limit(1))
                .toList();
        return new InterfacePlacement(
                clients,
                own,
                gateways,
                sources(wish, own.filter(_ -> wish.isPair()), network),
                hairpins,
                routed,
                routerId,
                towardsTargets);
    }

    /** All load balancers, in the same order on each. */
    List<IpAddress> nodes(SetupRequest wish) {
        return Stream.concat(own.stream(), wish.peers().stream()).sorted().toList();
    }

    private static IpAddress besideRouter(IpAddress router, Network network) {
        return inNetworkOf(router, network)
                .map(Held::address)
                .filter(own -> !own.equals(router))
                .orElseThrow(() -> new SetupException("the router " + router
                        + " is no neighbour of this host: name its address in one of this host's networks with --bgp"));
    }

    private static Stream<Endpoint> targets(SetupRequest wish, Family family) {
        return wish.targets().stream().filter(target -> target.address().family() == family);
    }

    private static Map<IpAddress, Held> sources(SetupRequest wish, Optional<IpAddress> own, Network network) {
        Map<IpAddress, Held> sources = new LinkedHashMap<>();
        for (IpAddress source : wish.sources()) {
            requireHostAddress(source, network, Part.TARGETS);
            if (own.equals(Optional.of(source))) {
                throw new SetupException(
                        source
                                + " stays with this host: --source-address is an address that moves between the load balancers");
            }
            if (!wish.vips().contains(source)) {
                sources.put(
                        source,
                        inNetworkOf(source, network)
                                .orElseThrow(() -> new SetupException("the source address " + source
                                        + " is in no network of this host: name a free address beside the backends")));
            }
        }
        return sources;
    }

    /** The VIP serves as the source address of a pair, unless backends are reached by another interface than its own. */
    private static void requireMovingSource(IpAddress vip, String clients, SetupRequest wish, Network network) {
        targets(wish, vip.family())
                .filter(_ -> wish.sources().stream().noneMatch(source -> source.family() == vip.family()))
                .filter(target -> !target.zone()
                        .or(() -> network.interfaceTo(target.address()))
                        .equals(Optional.of(clients)))
                .findFirst()
                .ifPresent(target -> {
                    throw new SetupException(
                            "a pair needs an address that moves with the VIP and that " + target.scopedAddress()
                                    + " can answer: name a free one of its network with --source-address");
                });
    }

    /** The first and the last address of an IPv4 network are no host's, unless it has no others (RFC 3021). */
    private static void requireHostAddress(IpAddress address, Network network, Part part) {
        inNetworkOf(address, network)
                .filter(held -> address.family() == Family.V4 && held.network().prefixLength() < POINT_TO_POINT_PREFIX)
                .ifPresent(held -> {
                    int hosts = -1 >>> held.network().prefixLength();
                    int host = ByteBuffer.wrap(address.bytes()).getInt() & hosts;
                    if (host == 0 || host == hosts) {
                        throw new SetupException(
                                address + " is the " + (host == 0 ? "network" : "broadcast") + " address on "
                                        + held.interfaceName() + ", which no host can have: name another one",
                                part);
                    }
                });
    }

    private static void requireAddress(String interfaceName, Network network) {
        if (network.addresses().stream().noneMatch(held -> held.interfaceName().equals(interfaceName))) {
            throw new SetupException(
                    "the interface " + interfaceName + " has no address: bring it up before, or name"
                            + " another one with --interface",
                    Part.INTERFACE);
        }
    }

    private static void requireBackend(Endpoint target, SetupRequest wish, Network network) {
        if (!isHere(target, network)) {
            requireRoute(target, network);
        } else if (wish.peer().isPresent()) {
            throw new SetupException(
                    "the backend " + target.address()
                            + " is this host, and would die with it: name those of a pair on other hosts",
                    Part.TARGETS,
                    Part.PEER);
        }
    }

    private static boolean isHere(Endpoint target, Network network) {
        return target.address().isLoopback()
                || network.addresses().stream().anyMatch(held -> held.address().equals(target.address()));
    }

    private static void requireRoute(Endpoint target, Network network) {
        if (target.address().isLinkLocal() && target.zone().isEmpty()) {
            throw new SetupException(
                    "the backend " + target.address() + " is link-local: say on which interface, as in "
                            + target.address() + "%eth1",
                    Part.TARGETS);
        }
        if (target.zone().or(() -> network.interfaceTo(target.address())).isEmpty()) {
            throw new SetupException(
                    "there is no route to the backend " + target.scopedAddress()
                            + ": correct its address, or add a route",
                    Part.TARGETS);
        }
    }

    /** The families of VIPs, each once. */
    private static Stream<Family> families(SetupRequest wish) {
        return wish.vips().stream().map(IpAddress::family).distinct();
    }

    /** The interface in whose network the VIP is; else that of the default route, by which routers send it here. */
    private static String clients(IpAddress vip, Network network) {
        return inNetworkOf(vip, network)
                .or(() -> network.addresses().stream()
                        .filter(held -> held.address().equals(vip))
                        .findFirst())
                .map(Held::interfaceName)
                .or(() -> network.interfaceTo(vip))
                .orElseThrow(() -> new SetupException(
                        "no interface has a network with the VIP " + vip
                                + ": name the one where clients come in with --interface",
                        Part.VIPS,
                        Part.INTERFACE));
    }

    private static Optional<Held> inNetworkOf(IpAddress address, Network network) {
        return network.addresses().stream()
                .filter(Held::hasNeighbours)
                .filter(held -> held.network().contains(address))
                .max(Comparator.comparing(held -> held.network().prefixLength()));
    }

    /** The address that the peer sees; never one that moves. */
    private static IpAddress own(IpAddress peer, SetupRequest wish, Network network) {
        if (network.addresses().stream().anyMatch(held -> held.address().equals(peer))) {
            throw new SetupException(
                    peer + " is an address of this host: --peer is the other load balancer's own address", Part.PEER);
        }
        return towards(peer, wish, network)
                .orElseThrow(() -> new SetupException(
                        "this host has no address of its own towards its peer " + peer
                                + ": give its interface one, beside the VIPs",
                        Part.PEER));
    }

    private static Optional<IpAddress> towards(IpAddress other, SetupRequest wish, Network network) {
        return network.addressTowards(
                other,
                Stream.concat(wish.vips().stream(), wish.gateways().stream()).toList());
    }

    private static void requireGateway(Family family, SetupRequest wish) {
        if (wish.gateways().stream().noneMatch(gateway -> gateway.family() == family)) {
            Endpoint target = wish.targets().stream()
                    .filter(wanted -> wanted.address().family() == family)
                    .findFirst()
                    .orElseThrow();
            throw new SetupException(
                    "a pair needs the address that " + target.scopedAddress()
                            + " and its like have as their default gateway, because it moves with the VIPs: name it with --gateway, or leave the backends as they are with --mode full-nat",
                    Part.GATEWAYS);
        }
    }

    /** Every interface has the network of link-local addresses: there the backends decide. */
    private static Held beside(IpAddress gateway, SetupRequest wish, Network network) {
        if (gateway.isLinkLocal()) {
            return wish.targets().stream()
                    .filter(target -> target.address().family() == gateway.family())
                    .flatMap(target -> target.zone().or(() -> network.interfaceTo(target.address())).stream())
                    .findFirst()
                    .map(name -> new Held(name, gateway, new Cidr(gateway, LINK_LOCAL_PREFIX)))
                    .orElseThrow(() -> new SetupException(
                            "the gateway " + gateway
                                    + " is link-local, and no backend of its family says on which interface: name one with --target",
                            Part.GATEWAYS,
                            Part.TARGETS));
        }
        return inNetworkOf(gateway, network)
                .orElseThrow(() -> new SetupException(
                        "the gateway " + gateway
                                + " is in no network of this host: it is an address beside the backends",
                        Part.GATEWAYS));
    }
}
