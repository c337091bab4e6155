package io.weir.config.setup;

import io.weir.config.setup.Network.IfAddress;
import io.weir.config.setup.SetupRequest.Part;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Describes how the addresses in a setup request relate to this host's interfaces and routes. */
final class InterfacePlacement {

    private static final int LINK_LOCAL_PREFIX = 64;

    /** Maps each VIP to the name of the interface on which its clients arrive. */
    final Map<IpAddress, String> vipDevices = new LinkedHashMap<>();
    /** The local address from which this host reaches the other Weir node; empty if there is no other node. */
    final Optional<IpAddress> localAddress;
    /** The backends' default gateway addresses, with their interfaces and subnets. */
    final List<IfAddress> gateways = new ArrayList<>();

    /** The NAT source addresses to add to interfaces. Excludes VIPs, and addresses that are announced by BGP. */
    final List<IfAddress> sources = new ArrayList<>();
    /** The BGP router id: an address of this host, preferably IPv4. Empty without BGP. */
    final Optional<IpAddress> routerId;

    private final SetupRequest request;
    private final Network network;

    /** @throws SetupException if the request does not fit this host's interfaces and routes */
    InterfacePlacement(SetupRequest request, Network network) {
        this.request = request;
        this.network = network;
        RequestConflicts conflicts = new RequestConflicts(request);
        conflicts.check();
        request.vips().forEach(vip -> requireHostAddress(vip, Part.VIPS));
        request.gateways().forEach(gateway -> requireHostAddress(gateway, Part.GATEWAYS));
        request.targets().forEach(target -> requireHostAddress(target.address(), Part.TARGETS));
        request.peer().ifPresent(peer -> requireHostAddress(peer, Part.PEER));
        request.vips()
                .forEach(vip -> vipDevices.put(vip, request.clientInterface().orElseGet(() -> clientInterface(vip))));
        vipDevices.values().forEach(this::requireAddress);
        request.targets().forEach(this::requireBackend);
        localAddress = request.peer().map(this::ownAddress);
        if (request.peer().isPresent() && request.mode() == Mode.NAT) {
            request.vips().forEach(vip -> requireGateway(request.backendFamily(vip)));
            request.gateways().forEach(gateway -> gateways.add(placeGateway(gateway)));
        }
        request.targets().forEach(conflicts::requireVip);
        if (request.isPair() && request.mode() == Mode.FULL_NAT) {
            request.vips().forEach(this::requireFloatingSource);
        }
        routerId = request.routers().stream().map(this::addressOnRouterLink).min(Comparator.naturalOrder());
        request.sources().forEach(this::placeSource);
    }

    /** Returns the addresses that must be added to an interface. VIPs that BGP announces need no interface. */
    List<IfAddress> serviceAddresses() {
        Stream<IfAddress> vips =
                vipDevices.entrySet().stream().map(vip -> IfAddress.single(vip.getValue(), vip.getKey()));
        return request.usesBgp()
                ? sources
                : Stream.concat(vips, sources.stream()).toList();
    }

    /** Whether a VIP needs hairpin NAT, because its clients are on the same link as a backend. */
    boolean needsHairpin(IpAddress vip) {
        return request.mode() == Mode.NAT
                && request.targets(vip.family())
                        .filter(target -> !isOnThisHost(target))
                        .flatMap(target -> network.subnetOf(target.address()).stream())
                        .anyMatch(local -> local.interfaceName().equals(vipDevices.get(vip)));
    }

    boolean hasRoutedBackend(IpAddress vip) {
        return request.targets(vip.family())
                .anyMatch(target -> target.zone().isEmpty()
                        && network.subnetOf(target.address()).isEmpty());
    }

    /** Returns this host's source address for reaching the backends of the given address family. */
    Optional<IpAddress> sourceForTargets(Family family) {
        return request.targets(family)
                .flatMap(target -> sourceFor(target.address()).stream())
                .findFirst();
    }

    /** The addresses of all load balancers, sorted so that every host computes the same order. */
    List<IpAddress> nodes() {
        return Stream.concat(localAddress.stream(), request.peers().stream())
                .sorted()
                .toList();
    }

    private IpAddress addressOnRouterLink(IpAddress router) {
        return network.subnetOf(router)
                .map(IfAddress::address)
                .filter(address -> !address.equals(router))
                .orElseThrow(() -> new SetupException("the router " + router + " is not directly connected to this"
                        + " host: name its address in one of this host's networks with --bgp"));
    }

    private void placeSource(IpAddress source) {
        requireHostAddress(source, Part.TARGETS);
        if (request.isPair() && localAddress.equals(Optional.of(source))) {
            throw new SetupException(
                    source
                            + " is this host's own address: --source-address must be an address that moves between the load balancers");
        }
        if (request.vips().contains(source)
                || request.sourceNetworks().stream().anyMatch(prefix -> prefix.contains(source))) {
            return;
        }
        String bgpHint = ", or add the length of a prefix that BGP routes to the nodes, as in 10.9.0.1/28";
        String link = network.subnetOf(source)
                .map(IfAddress::interfaceName)
                .or(() -> hookInterface(source))
                .orElseThrow(() -> new SetupException("the source address " + source
                        + " is not in any network of this host: name a free address in the backends' network"
                        + (request.usesBgp() ? bgpHint : "")));
        sources.add(IfAddress.single(link, source));
    }

    /**
     * Finds the interface for a source address that a cloud provider routes to this host. Such routing needs
     * --address-hook, so the result is empty without that option.
     */
    private Optional<String> hookInterface(IpAddress source) {
        Optional<String> device = network.find(source).map(IfAddress::interfaceName);
        return request.cloud().addressHook().flatMap(_ -> device.or(() -> network.interfaceTo(source)));
    }

    /** Checks that a NAT source address will fail over together with the VIP. */
    private void requireFloatingSource(IpAddress vip) {
        Family family = request.backendFamily(vip);
        if (request.sources().stream().anyMatch(source -> source.family() == family)) {
            return;
        }
        for (Endpoint target : request.targets(family).toList()) {
            if (!interfaceOf(target).equals(request.vipForBackends(vip).map(vipDevices::get))) {
                throw new SetupException(
                        "a pair needs an address that moves with the VIP and that " + target.scopedAddress()
                                + " can reply to: name a free address in its network with --source-address");
            }
        }
    }

    private Optional<String> interfaceOf(Endpoint target) {
        return network.find(target.address()).map(IfAddress::interfaceName).or(() -> network.interfaceTo(target));
    }

    private void requireHostAddress(IpAddress address, Part part) {
        network.subnetOf(address).filter(local -> local.isReserved(address)).ifPresent(local -> {
            throw new SetupException(
                    address + " is the " + (address.equals(local.network().address()) ? "network" : "broadcast")
                            + " address on " + local.interfaceName() + ", which no host can have: name another one",
                    part);
        });
    }

    private void requireAddress(String interfaceName) {
        if (network.addresses().stream()
                .noneMatch(local -> local.interfaceName().equals(interfaceName))) {
            throw new SetupException(
                    "the interface " + interfaceName + " has no address: bring it up first, or name"
                            + " another one with --interface",
                    Part.INTERFACE);
        }
    }

    private void requireBackend(Endpoint target) {
        if (!isOnThisHost(target)) {
            requireRoute(target);
            return;
        }
        IpAddress address = target.address();
        if (request.peer().isPresent() && (address.isLoopback() || !request.allowsNodesAsBackends())) {
            String error = address.isLoopback()
                    ? "the other load balancer cannot reach the backend " + address
                            + ": name this host's own address with --target"
                    : "the backend " + address + " is this host: " + RequestConflicts.NODES_AS_BACKENDS;
            throw new SetupException(error, Part.TARGETS, Part.PEER);
        }
    }

    private boolean isOnThisHost(Endpoint target) {
        return target.address().isLoopback() || network.hasAddress(target.address());
    }

    private void requireRoute(Endpoint target) {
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

    private String clientInterface(IpAddress vip) {
        String error = "no interface has a network with the VIP " + vip
                + ": name the one where clients come in with --interface";
        return network.subnetOf(vip)
                .or(() -> network.find(vip))
                .map(IfAddress::interfaceName)
                .or(() -> network.interfaceTo(vip))
                .orElseThrow(() -> new SetupException(error, Part.VIPS, Part.INTERFACE));
    }

    private IpAddress ownAddress(IpAddress peer) {
        if (network.hasAddress(peer)) {
            throw new SetupException(
                    peer + " is an address of this host: --peer is the other load balancer's own address", Part.PEER);
        }
        String error = "this host has no address of its own towards its peer " + peer
                + ": give its interface one, beside the VIPs";
        return sourceFor(peer).orElseThrow(() -> new SetupException(error, Part.PEER));
    }

    private Optional<IpAddress> sourceFor(IpAddress other) {
        Stream<IpAddress> floating = Stream.concat(request.vips().stream(), request.gateways().stream());
        return network.sourceFor(other, floating.toList());
    }

    private void requireGateway(Family family) {
        if (request.gateways().stream().noneMatch(gateway -> gateway.family() == family)) {
            Endpoint target = request.targets(family).findFirst().orElseThrow();
            throw new SetupException(
                    "a pair needs the address that " + target.scopedAddress()
                            + " and the other backends have as their default gateway, because it moves with the VIPs: name it with --gateway, or leave the backends as they are with --mode full-nat",
                    Part.GATEWAYS);
        }
    }

    private IfAddress placeGateway(IpAddress gateway) {
        if (gateway.isLinkLocal()) {
            String error = "the gateway " + gateway
                    + " is link-local, and no backend of its family specifies an interface: name one with --target";
            return request.targets(gateway.family())
                    .flatMap(target -> network.interfaceTo(target).stream())
                    .findFirst()
                    .map(name -> new IfAddress(name, gateway, new Cidr(gateway, LINK_LOCAL_PREFIX)))
                    .orElseThrow(() -> new SetupException(error, Part.GATEWAYS, Part.TARGETS));
        }
        String error =
                "the gateway " + gateway + " is not in any network of this host: it must be in the backends' network";
        return network.subnetOf(gateway)
                .map(subnet -> new IfAddress(subnet.interfaceName(), gateway, subnet.network()))
                .orElseThrow(() -> new SetupException(error, Part.GATEWAYS));
    }
}
