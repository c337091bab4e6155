package io.weir.config.setup;

import io.weir.config.setup.Network.Held;
import io.weir.config.setup.SetupRequest.Part;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Describes how the addresses in a setup request relate to this host's interfaces and routes.
 *
 * @param clients maps each VIP to the name of the interface on which its clients arrive
 * @param own the local address from which this host reaches the other Weir node; empty if there is no other node
 * @param gateways maps each default gateway of the backends to this host's interface and address in that subnet
 * @param sources maps each requested NAT source address to this host's interface and address in that subnet. A source
 *     address is left out if it is a VIP, or if BGP announces its prefix
 * @param hairpins the VIPs that need hairpin NAT, because their clients are on the same link as the backends
 * @param routed the VIPs for which at least one backend is reached through a router
 * @param routerId the BGP router id: an address of this host, preferably IPv4. Only for a BGP setup
 * @param towardsTargets the addresses of this host to which the backends reply. Only for a BGP setup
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

    /** @throws SetupException if the request does not fit this host's interfaces and routes */
    static InterfacePlacement of(SetupRequest request, Network network) {
        RequestConflicts.refuse(request);
        request.vips().forEach(vip -> requireHostAddress(vip, network, Part.VIPS));
        request.gateways().forEach(gateway -> requireHostAddress(gateway, network, Part.GATEWAYS));
        request.targets().forEach(target -> requireHostAddress(target.address(), network, Part.TARGETS));
        request.peer().ifPresent(peer -> requireHostAddress(peer, network, Part.PEER));
        Map<IpAddress, String> clients = new LinkedHashMap<>();
        request.vips().forEach(vip -> clients.put(vip, request.clients().orElseGet(() -> clients(vip, network))));
        clients.values().forEach(name -> requireAddress(name, network));
        request.targets().forEach(target -> requireBackend(target, request, network));
        Optional<IpAddress> own = request.peer().map(peer -> own(peer, request, network));
        Map<IpAddress, Held> gateways = new LinkedHashMap<>();
        if (request.peer().isPresent() && request.mode() == Mode.NAT) {
            families(request).forEach(family -> requireGateway(family, request));
            request.gateways().forEach(gateway -> gateways.put(gateway, placeGateway(gateway, request, network)));
        }
        request.targets().forEach(target -> RequestConflicts.requireVip(target, request));
        Set<IpAddress> hairpins = request.vips().stream()
                .filter(vip -> request.mode() == Mode.NAT
                        && request.targets(vip.family())
                                .anyMatch(target -> !isHere(target, network)
                                        && network.subnetOf(target.address())
                                                .filter(held ->
                                                        held.interfaceName().equals(clients.get(vip)))
                                                .isPresent()))
                .collect(Collectors.toSet());
        if (request.isPair() && request.mode() == Mode.FULL_NAT) {
            request.vips().forEach(vip -> requireMovingSource(vip, clients, request, network));
        }
        Set<IpAddress> routed = request.vips().stream()
                .filter(vip -> request.targets(vip.family())
                        .anyMatch(target -> target.zone().isEmpty()
                                && network.subnetOf(target.address()).isEmpty()))
                .collect(Collectors.toSet());
        Optional<IpAddress> routerId = request.peering()
                .flatMap(peering -> peering.routers().stream()
                        .map(router -> besideRouter(router, network))
                        .min(Comparator.naturalOrder()));
        List<IpAddress> towardsTargets = families(request)
                .flatMap(family -> request.targets(family)
                        .flatMap(target -> towards(target.address(), request, network).stream())
                        .limit(1))
                .toList();
        return new InterfacePlacement(
                clients,
                own,
                gateways,
                sources(request, own.filter(_ -> request.isPair()), network),
                hairpins,
                routed,
                routerId,
                towardsTargets);
    }

    /** The addresses of all load balancers, sorted so that every host computes the same order. */
    List<IpAddress> nodes(SetupRequest request) {
        return Stream.concat(own.stream(), request.peers().stream()).sorted().toList();
    }

    private static IpAddress besideRouter(IpAddress router, Network network) {
        return network.subnetOf(router)
                .map(Held::address)
                .filter(own -> !own.equals(router))
                .orElseThrow(
                        () -> new SetupException(
                                "the router " + router
                                        + " is not directly connected to this host: name its address in one of this host's networks with --bgp"));
    }

    private static Map<IpAddress, Held> sources(SetupRequest request, Optional<IpAddress> own, Network network) {
        Map<IpAddress, Held> sources = new LinkedHashMap<>();
        for (IpAddress source : request.sources()) {
            requireHostAddress(source, network, Part.TARGETS);
            if (own.equals(Optional.of(source))) {
                throw new SetupException(
                        source
                                + " stays with this host: --source-address is an address that moves between the load balancers");
            }
            if (!request.vips().contains(source)
                    && request.sourceNetworks().stream().noneMatch(prefix -> prefix.contains(source))) {
                sources.put(
                        source,
                        network.subnetOf(source)
                                .or(() -> routedByHook(source, request, network))
                                .orElseThrow(() -> new SetupException("the source address " + source
                                        + " is not in any network of this host: name a free address in the backends' network"
                                        + (request.peering().isPresent()
                                                ? ", or add the length of a prefix that BGP routes to the nodes, as in 10.9.0.1/28"
                                                : ""))));
            }
        }
        return sources;
    }

    /**
     * Finds the interface for a NAT source address in a cloud. Returns empty unless {@code --address-hook} is given.
     * Some clouds give each host only a /32, so no local subnet contains the source address. This method therefore uses
     * a route lookup.
     */
    private static Optional<Held> routedByHook(IpAddress source, SetupRequest request, Network network) {
        return request.cloud()
                .addressHook()
                .flatMap(_ -> network.find(source)
                        .or(() -> network.interfaceTo(source).map(name -> new Held(name, source, Cidr.of(source)))));
    }

    /**
     * Checks that a VRRP pair has a NAT source address that fails over with the VIP. The VIP itself can be the source
     * address if the backends are in the same address family and are reached through the VIP's interface. Otherwise the
     * user must give a floating --source-address.
     */
    private static void requireMovingSource(
            IpAddress vip, Map<IpAddress, String> clients, SetupRequest request, Network network) {
        Family family = request.backendFamily(vip);
        request.targets(family)
                .filter(_ -> request.sources().stream().noneMatch(source -> source.family() == family))
                .filter(target -> !interfaceOf(target, network)
                        .equals(request.vipForBackends(vip).map(clients::get)))
                .findFirst()
                .ifPresent(target -> {
                    throw new SetupException(
                            "a pair needs an address that moves with the VIP and that " + target.scopedAddress()
                                    + " can answer: name a free one of its network with --source-address");
                });
    }

    /** Returns the interface towards a backend. For a backend on this host, that is the interface with its address. */
    private static Optional<String> interfaceOf(Endpoint target, Network network) {
        return network.find(target.address()).map(Held::interfaceName).or(() -> network.interfaceTo(target));
    }

    private static void requireHostAddress(IpAddress address, Network network, Part part) {
        network.subnetOf(address).filter(held -> held.isReserved(address)).ifPresent(held -> {
            throw new SetupException(
                    address + " is the " + (address.equals(held.network().address()) ? "network" : "broadcast")
                            + " address on " + held.interfaceName() + ", which no host can have: name another one",
                    part);
        });
    }

    private static void requireAddress(String interfaceName, Network network) {
        if (network.addresses().stream().noneMatch(held -> held.interfaceName().equals(interfaceName))) {
            throw new SetupException(
                    "the interface " + interfaceName + " has no address: bring it up first, or name"
                            + " another one with --interface",
                    Part.INTERFACE);
        }
    }

    private static void requireBackend(Endpoint target, SetupRequest request, Network network) {
        if (!isHere(target, network)) {
            requireRoute(target, network);
        } else if (request.peer().isPresent() && target.address().isLoopback()) {
            throw new SetupException(
                    "the other load balancer cannot reach the backend " + target.address()
                            + ": name this host's own address with --target",
                    Part.TARGETS,
                    Part.PEER);
        } else if (request.peer().isPresent() && !request.allowsNodesAsBackends()) {
            throw new SetupException(
                    "the backend " + target.address() + " is this host: " + RequestConflicts.NODES_AS_BACKENDS,
                    Part.TARGETS,
                    Part.PEER);
        }
    }

    private static boolean isHere(Endpoint target, Network network) {
        return target.address().isLoopback() || network.holds(target.address());
    }

    private static void requireRoute(Endpoint target, Network network) {
        if (target.address().isLinkLocal() && target.zone().isEmpty()) {
            throw new SetupException(
                    "the backend " + target.address() + " is link-local: add its interface, as in " + target.address()
                            + "%eth1",
                    Part.TARGETS);
        }
        if (network.interfaceTo(target).isEmpty()) {
            throw new SetupException(
                    "there is no route to the backend " + target.scopedAddress()
                            + ": correct its address, or add a route",
                    Part.TARGETS);
        }
    }

    private static Stream<Family> families(SetupRequest request) {
        return request.vips().stream().map(request::backendFamily).distinct();
    }

    /** Finds the interface on which a VIP's clients arrive. Tries the local subnets first, and then a route lookup. */
    private static String clients(IpAddress vip, Network network) {
        return network.subnetOf(vip)
                .or(() -> network.find(vip))
                .map(Held::interfaceName)
                .or(() -> network.interfaceTo(vip))
                .orElseThrow(() -> new SetupException(
                        "no interface has a network with the VIP " + vip
                                + ": name the one where clients come in with --interface",
                        Part.VIPS,
                        Part.INTERFACE));
    }

    /** Returns this host's source address for traffic to the peer. VIPs and floating gateways are never chosen. */
    private static IpAddress own(IpAddress peer, SetupRequest request, Network network) {
        if (network.holds(peer)) {
            throw new SetupException(
                    peer + " is an address of this host: --peer is the other load balancer's own address", Part.PEER);
        }
        return towards(peer, request, network)
                .orElseThrow(() -> new SetupException(
                        "this host has no address of its own towards its peer " + peer
                                + ": give its interface one, beside the VIPs",
                        Part.PEER));
    }

    private static Optional<IpAddress> towards(IpAddress other, SetupRequest request, Network network) {
        return network.addressTowards(
                other,
                Stream.concat(request.vips().stream(), request.gateways().stream())
                        .toList());
    }

    private static void requireGateway(Family family, SetupRequest request) {
        if (request.gateways().stream().noneMatch(gateway -> gateway.family() == family)) {
            Endpoint target = request.targets(family).findFirst().orElseThrow();
            throw new SetupException(
                    "a pair needs the address that " + target.scopedAddress()
                            + " and the other backends have as their default gateway, because it moves with the VIPs: name it with --gateway, or leave the backends as they are with --mode full-nat",
                    Part.GATEWAYS);
        }
    }

    /** Finds the interface for a gateway address. A link-local gateway gets the interface towards the backends. */
    private static Held placeGateway(IpAddress gateway, SetupRequest request, Network network) {
        if (gateway.isLinkLocal()) {
            return request.targets(gateway.family())
                    .flatMap(target -> network.interfaceTo(target).stream())
                    .findFirst()
                    .map(name -> new Held(name, gateway, new Cidr(gateway, LINK_LOCAL_PREFIX)))
                    .orElseThrow(() -> new SetupException(
                            "the gateway " + gateway
                                    + " is link-local, and no backend of its family specifies an interface: name one with --target",
                            Part.GATEWAYS,
                            Part.TARGETS));
        }
        return network.subnetOf(gateway)
                .orElseThrow(() -> new SetupException(
                        "the gateway " + gateway
                                + " is not in any network of this host: it must be in the backends' network",
                        Part.GATEWAYS));
    }
}
