package io.weir.config.setup;

import io.weir.config.setup.SetupRequest.Part;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import java.util.List;
import java.util.Optional;

/** What a wish says that cannot be true at once, on whatever host. */
final class RequestConflicts {

    private RequestConflicts() {}

    /** @throws SetupException naming the first one, and what to do */
    static void refuse(SetupRequest wish) {
        wish.vips().forEach(vip -> requireTarget(vip, wish));
        wish.peering().ifPresent(peering -> refusePeering(peering, wish));
        if (wish.unicast()) {
            refuseUnicast(wish);
        }
        if (wish.mode() != Mode.NAT && !wish.gateways().isEmpty()) {
            throw new SetupException("in this mode the backends keep their default gateway: leave --gateway out");
        }
        if (wish.mode() != Mode.FULL_NAT && !wish.sources().isEmpty()) {
            throw new SetupException("--source-address goes with --mode full-nat");
        }
        wish.targets().stream()
                .filter(target -> wish.mode() == Mode.DSR
                        && target.hasPort()
                        && !wish.ports().equals(List.of(String.valueOf(target.port()))))
                .findFirst()
                .ifPresent(target -> {
                    throw new SetupException("with --mode dsr the port is not translated, but " + target
                            + " has another one than the VIP: give both the same");
                });
        List<IpAddress> targets = wish.targets().stream().map(Endpoint::address).toList();
        refuseShared(wish.sources(), targets, "a backend: --source-address is an address of the load balancer");
        refuseShared(
                wish.sources(),
                wish.peer().stream().toList(),
                "the peer's own: --source-address is an address that moves between the load balancers");
        refuseShared(
                wish.vips(),
                targets,
                "a VIP and a backend: name the backend's own address with --target",
                Part.TARGETS,
                Part.VIPS);
        wish.peer().map(List::of).ifPresent(peer -> {
            refuseShared(
                    peer,
                    wish.vips(),
                    "a VIP, which moves: --peer is the other load balancer's own address",
                    Part.PEER,
                    Part.VIPS);
            refuseShared(
                    peer,
                    wish.gateways(),
                    "the backends' gateway, which moves: --peer is the other load balancer's own address",
                    Part.PEER,
                    Part.GATEWAYS);
            refuseShared(
                    peer,
                    targets,
                    "a backend: --peer is the other load balancer's own address",
                    Part.PEER,
                    Part.TARGETS);
        });
        refuseShared(
                wish.gateways(),
                wish.vips(),
                "a VIP: the backends' default gateway needs an address of its own, --gateway",
                Part.GATEWAYS,
                Part.VIPS);
        refuseShared(
                wish.gateways(),
                targets,
                "a backend: --gateway is an address that moves between the load balancers",
                Part.GATEWAYS,
                Part.TARGETS);
    }

    private static void refusePeering(SetupRequest.Peering peering, SetupRequest wish) {
        if (wish.mode() == Mode.NAT) {
            throw new SetupException(
                    "with --bgp, answers would not find the node that was asked: add --mode dsr or --mode full-nat");
        }
        if (wish.unicast()) {
            throw new SetupException("--unicast is for VRRP, and --bgp takes its place: leave it out");
        }
        wish.vips().stream()
                .filter(vip -> peering.routers().stream().noneMatch(router -> router.family() == vip.family()))
                .findFirst()
                .ifPresent(vip -> {
                    throw new SetupException(
                            "no router would be told of " + vip + ": name one by its " + name(vip.family())
                                    + " address with --bgp",
                            Part.VIPS);
                });
        refuseShared(
                wish.sources(),
                wish.vips(),
                "a VIP, which all nodes have: with --bgp, --source-address is an address of this node alone");
    }

    private static void refuseShared(List<IpAddress> some, List<IpAddress> others, String what, Part... parts) {
        Optional<IpAddress> shared = some.stream().filter(others::contains).findFirst();
        if (shared.isPresent()) {
            throw new SetupException(shared.get() + " is " + what, parts);
        }
    }

    private static void requireTarget(IpAddress vip, SetupRequest wish) {
        if (wish.targets().stream().noneMatch(target -> target.address().family() == vip.family())) {
            throw new SetupException(
                    "clients of " + vip + " need a backend with an " + name(vip.family())
                            + " address, and none is named",
                    Part.TARGETS,
                    Part.VIPS);
        }
    }

    /** @throws SetupException naming a backend that no client would get to */
    static void refuseUseless(SetupRequest wish) {
        wish.targets().forEach(target -> requireVip(target, wish));
    }

    /** An advert lists addresses of the family in which it is sent, and needs at least one. */
    private static void refuseUnicast(SetupRequest wish) {
        IpAddress peer = wish.peer()
                .orElseThrow(() -> new SetupException(
                        "--unicast is for a pair: name the other load balancer with --peer, or leave it out",
                        Part.PEER));
        if (wish.vips().stream().noneMatch(vip -> vip.family() == peer.family())) {
            throw new SetupException(
                    "VRRP by unicast needs a VIP of the peer's family: name the peer's "
                            + name(wish.vips().getFirst().family()) + " address with --peer",
                    Part.PEER,
                    Part.VIPS);
        }
    }

    private static void requireVip(Endpoint target, SetupRequest wish) {
        Family family = target.address().family();
        if (wish.vips().stream().noneMatch(vip -> vip.family() == family)) {
            throw new SetupException(
                    "no client would get to the backend " + target.scopedAddress() + ": name an " + name(family)
                            + " address for clients with --vip, or leave the backend out",
                    Part.TARGETS,
                    Part.VIPS);
        }
    }

    private static String name(Family family) {
        return family == Family.V4 ? "IPv4" : "IPv6";
    }
}
