package io.weir.config.setup;

import io.weir.config.setup.SetupRequest.Part;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import java.util.List;
import java.util.Optional;

/** Checks that the options of a setup request are consistent with each other, without examining the host. */
final class RequestConflicts {

    static final String NODES_AS_BACKENDS =
            "setup accepts load balancers as backends only with --mode full-nat and without --bgp";

    private RequestConflicts() {}

    /** Throws a {@link SetupException} that describes the first conflict in the request and how to fix it. */
    static void refuse(SetupRequest request) {
        request.vips().forEach(vip -> requireTarget(vip, request));
        refuseCloud(request);
        request.peering().ifPresent(peering -> refusePeering(peering, request));
        if (request.unicast()) {
            refuseUnicast(request);
        }
        if (request.mode() != Mode.NAT && !request.gateways().isEmpty()) {
            throw new SetupException("in this mode the backends keep their default gateway: leave --gateway out");
        }
        if (request.mode() != Mode.FULL_NAT && !request.sources().isEmpty()) {
            throw new SetupException("--source-address goes with --mode full-nat");
        }
        request.targets().stream()
                .filter(target -> request.mode() == Mode.DSR
                        && target.hasPort()
                        && !request.ports().equals(List.of(String.valueOf(target.port()))))
                .findFirst()
                .ifPresent(target -> {
                    throw new SetupException("with --mode dsr the port is not translated, but " + target
                            + " has another one than the VIP: give both the same");
                });
        List<IpAddress> targets =
                request.targets().stream().map(Endpoint::address).toList();
        refuseShared(request.sources(), targets, "a backend: --source-address is an address of the load balancer");
        refuseShared(
                request.sources(),
                request.peer().stream().toList(),
                "the peer's own: --source-address is an address that moves between the load balancers");
        refuseShared(
                request.vips(),
                targets,
                "a VIP and a backend: name the backend's own address with --target",
                Part.TARGETS,
                Part.VIPS);
        request.peer().map(List::of).ifPresent(peer -> {
            refuseShared(
                    peer,
                    request.vips(),
                    "a VIP, which moves: --peer is the other load balancer's own address",
                    Part.PEER,
                    Part.VIPS);
            refuseShared(
                    peer,
                    request.gateways(),
                    "the backends' gateway, which moves: --peer is the other load balancer's own address",
                    Part.PEER,
                    Part.GATEWAYS);
            refuseShared(
                    peer,
                    request.allowsNodesAsBackends() ? List.of() : targets,
                    "a backend and the other load balancer (--peer): " + NODES_AS_BACKENDS,
                    Part.PEER,
                    Part.TARGETS);
        });
        refuseShared(
                request.gateways(),
                request.vips(),
                "a VIP: the backends' default gateway needs an address of its own, --gateway",
                Part.GATEWAYS,
                Part.VIPS);
        refuseShared(
                request.gateways(),
                targets,
                "a backend: --gateway is an address that moves between the load balancers",
                Part.GATEWAYS,
                Part.TARGETS);
    }

    private static void refuseCloud(SetupRequest request) {
        boolean hasHook = request.cloud().addressHook().isPresent();
        if (hasHook && request.peering().isPresent()) {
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

    private static void refusePeering(SetupRequest.Peering peering, SetupRequest request) {
        if (request.mode() == Mode.NAT) {
            throw new SetupException(
                    "with --bgp, replies would not return through the node that got the request: add --mode dsr or --mode full-nat");
        }
        if (request.unicast()) {
            throw new SetupException("--unicast is for VRRP, and --bgp takes its place: leave it out");
        }
        request.vips().stream()
                .filter(vip -> peering.routers().stream().noneMatch(router -> router.family() == vip.family()))
                .findFirst()
                .ifPresent(vip -> {
                    throw new SetupException(
                            "no router would learn the route to " + vip + ": name one by its " + name(vip.family())
                                    + " address with --bgp",
                            Part.VIPS);
                });
        refuseShared(
                request.sources(),
                request.vips(),
                "a VIP, which all nodes have: with --bgp, --source-address is an address of this node alone");
    }

    private static void refuseShared(List<IpAddress> some, List<IpAddress> others, String what, Part... parts) {
        Optional<IpAddress> shared = some.stream().filter(others::contains).findFirst();
        if (shared.isPresent()) {
            throw new SetupException(shared.get() + " is " + what, parts);
        }
    }

    private static void requireTarget(IpAddress vip, SetupRequest request) {
        if (request.targets(request.backendFamily(vip)).findAny().isEmpty()) {
            throw new SetupException(
                    "clients of " + vip + " need a backend with an " + name(vip.family())
                            + " address, and none is named; only --mode full-nat translates between IPv4 and IPv6",
                    Part.TARGETS,
                    Part.VIPS);
        }
    }

    /** Validates a unicast VRRP request. VRRP requires at least one VIP in the same address family as the peer. */
    private static void refuseUnicast(SetupRequest request) {
        IpAddress peer = request.peer()
                .orElseThrow(() -> new SetupException(
                        "--unicast is for a pair: name the other load balancer with --peer, or leave it out",
                        Part.PEER));
        if (request.vips().stream().noneMatch(vip -> vip.family() == peer.family())) {
            throw new SetupException(
                    "VRRP by unicast needs a VIP of the peer's family: name the peer's "
                            + name(request.vips().getFirst().family()) + " address with --peer",
                    Part.PEER,
                    Part.VIPS);
        }
    }

    /** @throws SetupException if a backend would get no clients because of its address family */
    static void requireVip(Endpoint target, SetupRequest request) {
        Family family = target.address().family();
        if (request.vips().stream().noneMatch(vip -> request.backendFamily(vip) == family)) {
            throw new SetupException(
                    "no client would reach the backend " + target.scopedAddress() + ": name an " + name(family)
                            + " address for clients with --vip, or leave the backend out",
                    Part.TARGETS,
                    Part.VIPS);
        }
    }

    private static String name(Family family) {
        return family == Family.V4 ? "IPv4" : "IPv6";
    }
}
