package io.weir.config.setup;

import io.weir.config.setup.SetupRequest.Part;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import java.util.List;

/** Checks that the options of a setup request are consistent with each other, without examining the host. */
record RequestConflicts(SetupRequest request) {

    static final String NODES_AS_BACKENDS =
            "setup accepts load balancers as backends only with --mode full-nat and without --bgp";

    void check() {
        request.vips().forEach(this::requireTarget);
        checkCloud();
        request.peering().ifPresent(this::checkPeering);
        if (request.unicast()) {
            checkUnicast();
        }
        if (request.mode() != Mode.NAT && !request.gateways().isEmpty()) {
            throw new SetupException("in this mode the backends keep their default gateway: leave --gateway out");
        }
        if (request.mode() != Mode.FULL_NAT && !request.sources().isEmpty()) {
            throw new SetupException("--source-address requires --mode full-nat");
        }
        for (Endpoint target : request.targets()) {
            boolean changesPort = target.hasPort() && !request.ports().equals(List.of(String.valueOf(target.port())));
            if (request.mode() == Mode.DSR && changesPort) {
                throw new SetupException("with --mode dsr the port is not translated, but " + target
                        + " has a different port than the VIP: use the same port");
            }
        }
        String floating = " is an address that moves between the load balancers";
        String peer = "--peer is the other load balancer's own address";
        refuseShared(request.sources(), Part.TARGETS, "a backend: --source-address is an address of the load balancer");
        refuseShared(request.sources(), Part.PEER, "the peer's own: --source-address" + floating);
        String both = "a VIP and a backend: name the backend's own address with --target";
        refuseShared(request.vips(), Part.TARGETS, both, Part.TARGETS, Part.VIPS);
        refuseOverlap(Part.PEER, Part.VIPS, "a VIP, which moves: " + peer);
        refuseOverlap(Part.PEER, Part.GATEWAYS, "the backends' gateway, which moves: " + peer);
        if (!request.allowsNodesAsBackends()) {
            refuseOverlap(
                    Part.PEER, Part.TARGETS, "a backend and the other load balancer (--peer): " + NODES_AS_BACKENDS);
        }
        refuseOverlap(
                Part.GATEWAYS,
                Part.VIPS,
                "a VIP: the backends' default gateway needs an address of its own, --gateway");
        refuseOverlap(Part.GATEWAYS, Part.TARGETS, "a backend: --gateway" + floating);
    }

    private void checkCloud() {
        boolean hasHook = request.cloud().addressHook().isPresent();
        if (hasHook && request.usesBgp()) {
            throw new SetupException(
                    "--address-hook routes the VIPs to one node, and --bgp to all: leave one of them out");
        }
        if (hasHook && request.isPair() && request.mode() == Mode.NAT) {
            throw new SetupException("--address-hook does not move the backends' default gateway: add --mode full-nat");
        }
        if (request.cloud().vmTimers() && !request.isPair()) {
            throw new SetupException(
                    "--vm-timers is for a pair with VRRP: name the other load balancer with --peer, or leave it out",
                    Part.PEER);
        }
    }

    private void checkPeering(SetupRequest.Peering peering) {
        if (request.mode() == Mode.NAT) {
            throw new SetupException(
                    "with --bgp, replies would not return through the node that got the request: add --mode dsr or --mode full-nat");
        }
        if (request.unicast()) {
            throw new SetupException("--unicast is for VRRP, which --bgp replaces: leave it out");
        }
        for (IpAddress vip : request.vips()) {
            if (peering.routers().stream().noneMatch(router -> router.family() == vip.family())) {
                String advice = "name one by its " + name(vip.family()) + " address with --bgp";
                throw new SetupException("no router would learn the route to " + vip + ": " + advice, Part.VIPS);
            }
        }
        refuseShared(
                request.sources(),
                Part.VIPS,
                "a VIP, which all nodes have: with --bgp, --source-address is an address of this node alone");
    }

    private List<IpAddress> addresses(Part part) {
        return switch (part) {
            case VIPS -> request.vips();
            case TARGETS -> request.targets().stream().map(Endpoint::address).toList();
            case PEER -> request.peer().stream().toList();
            case GATEWAYS -> request.gateways();
            case PORTS, PROTOCOL, INTERFACE -> List.of();
        };
    }

    private void refuseOverlap(Part part, Part other, String reason) {
        refuseShared(addresses(part), other, reason, part, other);
    }

    private void refuseShared(List<IpAddress> candidates, Part other, String reason, Part... parts) {
        for (IpAddress address : candidates) {
            if (addresses(other).contains(address)) {
                throw new SetupException(address + " is " + reason, parts);
            }
        }
    }

    private void requireTarget(IpAddress vip) {
        if (request.targets(request.backendFamily(vip)).findAny().isEmpty()) {
            String error = "clients of " + vip + " need a backend with an " + name(vip.family())
                    + " address, and none is named; only --mode full-nat translates between IPv4 and IPv6";
            throw new SetupException(error, Part.TARGETS, Part.VIPS);
        }
    }

    /** Unicast VRRP requires at least one VIP in the same address family as the peer. */
    private void checkUnicast() {
        String noPeer = "--unicast is for a pair: name the other load balancer with --peer, or leave it out";
        IpAddress peer = request.peer().orElseThrow(() -> new SetupException(noPeer, Part.PEER));
        if (request.vips().stream().noneMatch(vip -> vip.family() == peer.family())) {
            String error = "VRRP by unicast needs a VIP of the peer's family: name the peer's "
                    + name(request.vips().getFirst().family()) + " address with --peer";
            throw new SetupException(error, Part.PEER, Part.VIPS);
        }
    }

    void requireVip(Endpoint target) {
        Family family = target.address().family();
        if (request.vips().stream().noneMatch(vip -> request.backendFamily(vip) == family)) {
            String error = "no client would reach the backend " + target.scopedAddress() + ": name an " + name(family)
                    + " address for clients with --vip, or leave the backend out";
            throw new SetupException(error, Part.TARGETS, Part.VIPS);
        }
    }

    private static String name(Family family) {
        return family == Family.V4 ? "IPv4" : "IPv6";
    }
}
