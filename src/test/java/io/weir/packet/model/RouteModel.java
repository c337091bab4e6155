package io.weir.packet.model;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.packet.Mac;
import io.weir.packet.Role;
import io.weir.packet.Side;
import io.weir.stats.Reason;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * The kernel's route to an address, as {@link io.weir.packet.PacketNamespace} has set it up.
 *
 * @param reason the reason why the data path cannot send a packet directly; NONE if it can
 * @param nextHopMac the MAC address of the next hop
 */
record RouteModel(Reason reason, Side side, Mac nextHopMac) {

    private static final Map<String, Cidr> NETWORKS = new HashMap<>();

    private static RouteModel none(Reason reason) {
        return new RouteModel(reason, Side.LOOPBACK, Mac.NONE);
    }

    static RouteModel to(IpAddress address) {
        if (address.isLinkLocal()) {
            return new RouteModel(Reason.LINK_LOCAL, side(address).orElse(Side.LOOPBACK), Mac.NONE);
        }
        if (hasGateway(address)) {
            return new RouteModel(Reason.NONE, Side.CLIENTS, Role.ROUTER.mac());
        }
        if (isIn(address, "10.9.0.0/24", "2001:db8:9::/64")) {
            return none(Reason.NO_ROUTE);
        }
        if (isIn(address, "10.8.0.0/24", "2001:db8:8::/64")) {
            return none(Reason.NOT_REDIRECTABLE);
        }
        Optional<Side> side = side(address);
        if (side.isEmpty() || isDeliveredLocally(address)) {
            return none(isLocal(address) ? Reason.LOCAL_TARGET : Reason.NO_ROUTE);
        }
        return neighbour(address, side.get())
                .map(neighbour -> new RouteModel(Reason.NONE, side.get(), neighbour.mac()))
                .orElseGet(() -> new RouteModel(Reason.NO_NEIGHBOUR, side.get(), Mac.NONE));
    }

    /** Whether the route to an address uses a gateway. This is true for the remote clients and for the VIPs. */
    static boolean hasGateway(IpAddress address) {
        return isIn(address, "198.51.100.0/24", "2001:db8:f::/64")
                || isIn(address, "203.0.113.0/24", "2001:db8:a::/64");
    }

    /**
     * Models the reverse path check. Returns whether the route to {@code address} uses the interface {@code side}.
     * Always returns true if the route uses a tunnel, because tunnelled packets may arrive on any interface.
     */
    static boolean usesInterface(IpAddress address, Side side) {
        if (isIn(address, "10.8.0.0/24", "2001:db8:8::/64")) {
            return true;
        }
        return side(address).equals(Optional.of(side)) && !isDeliveredLocally(address);
    }

    /** Whether this address is on the test's simulated VLAN. */
    static boolean mayBeTagged(IpAddress address) {
        return side(address).filter(side -> side == Side.UNLINKED).isPresent() && !isDeliveredLocally(address);
    }

    /** Whether the address is known to belong to this host. */
    private static boolean isLocal(IpAddress address) {
        return address.isLoopback() || address.equals(Role.LOCAL_TARGET.address(address.family()));
    }

    private static Optional<Side> side(IpAddress address) {
        if (address.isLinkLocal()) {
            return Arrays.stream(Role.values())
                    .filter(role -> role.address(address.family()).equals(address))
                    .map(Role::side)
                    .findFirst();
        }
        if (isIn(address, "192.0.2.0/24", "2001:db8:c::/64")) {
            return Optional.of(Side.CLIENTS);
        }
        if (isIn(address, "10.0.0.0/24", "2001:db8:1::/64")) {
            return Optional.of(Side.SERVERS);
        }
        if (isIn(address, "10.0.1.0/24", "2001:db8:2::/64")) {
            return Optional.of(Side.LOW_MTU);
        }
        if (isIn(address, "10.0.2.0/24", "2001:db8:3::/64")) {
            return Optional.of(Side.UNLINKED);
        }
        return isIn(address, "10.0.3.0/24", "2001:db8:4::/64") ? Optional.of(Side.UNATTACHED) : Optional.empty();
    }

    /**
     * Whether the kernel delivers packets for this address locally. It does so for the host's own address and for the
     * IPv4 broadcast address. If forwarding is on, it also does so for the IPv6 subnet-router anycast address.
     */
    private static boolean isDeliveredLocally(IpAddress address) {
        if (address.family() == IpAddress.Family.V4) {
            long host = address.low() & 255;
            return host == 254 || host == 255; // .254 is this host, .255 is broadcast
        }
        boolean forwards = !side(address).equals(Optional.of(Side.UNATTACHED));
        return address.low() == 0xfe || (address.low() == 0 && forwards);
    }

    private static Optional<Role> neighbour(IpAddress address, Side side) {
        for (Role role : Role.values()) {
            if (role.address(address.family()).equals(address)
                    && role.side() == side
                    && !role.name().startsWith("SILENT")) {
                return Optional.of(role);
            }
        }
        return Optional.empty();
    }

    private static boolean isIn(IpAddress address, String v4, String v6) {
        Cidr network = NETWORKS.computeIfAbsent(address.family() == IpAddress.Family.V4 ? v4 : v6, Cidr::parse);
        return network.contains(address);
    }
}
