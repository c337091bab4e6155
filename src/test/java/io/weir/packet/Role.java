package io.weir.packet;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;

/** The hosts in the packet tests. Each has an IPv4 and an IPv6 address, a port, a MAC address and an interface. */
public enum Role {
    CLIENT("192.0.2.10", "2001:db8:c::10", 40000, Side.CLIENTS),
    OTHER_CLIENT("192.0.2.11", "2001:db8:c::11", 40000, Side.CLIENTS),
    /** A client whose MAC cannot be resolved. */
    SILENT_CLIENT("192.0.2.99", "2001:db8:c::99", 40000, Side.CLIENTS),
    /** The router to {@link #FAR_CLIENT}. It sends ICMP errors about packets to that client. */
    ROUTER("192.0.2.1", "2001:db8:c::1", 0, Side.CLIENTS),
    FAR_CLIENT("198.51.100.7", "2001:db8:f::7", 40000, Side.CLIENTS),
    /** A client to which there is no route. */
    UNROUTED_CLIENT("10.9.0.7", "2001:db8:9::7", 40000, Side.CLIENTS),
    /** A client behind a tunnel. */
    TUNNELLED_CLIENT("10.8.0.7", "2001:db8:8::7", 40000, Side.CLIENTS),
    /** A client behind an interface to which the data path is not attached. */
    UNATTACHED_CLIENT("10.0.3.7", "2001:db8:4::7", 40000, Side.UNATTACHED),

    VIP("203.0.113.1", "2001:db8:a::1", 80, Side.CLIENTS),
    OTHER_VIP("203.0.113.2", "2001:db8:a::2", 80, Side.CLIENTS),
    /** An address that is not configured as a VIP. Only a wildcard listener on an interface matches it. */
    NON_VIP("203.0.113.77", "2001:db8:a::77", 8080, Side.CLIENTS),

    TARGET("10.0.0.1", "2001:db8:1::1", 8000, Side.SERVERS),
    OTHER_TARGET("10.0.0.2", "2001:db8:1::2", 8000, Side.SERVERS),
    THIRD_TARGET("10.0.0.3", "2001:db8:1::3", 9000, Side.SERVERS),
    LOW_MTU_TARGET("10.0.1.1", "2001:db8:2::1", 8000, Side.LOW_MTU),
    UNLINKED_TARGET("10.0.2.1", "2001:db8:3::1", 8000, Side.UNLINKED),
    SILENT_TARGET("10.0.0.99", "2001:db8:1::99", 8000, Side.SERVERS),
    /** A target whose route has the type "unreachable". */
    UNREACHABLE_TARGET("10.9.0.1", "2001:db8:9::1", 8000, Side.SERVERS),
    /** A target without a route. */
    UNROUTED_TARGET("10.77.0.1", "2001:db8:77::1", 8000, Side.SERVERS),
    /** A target behind a tunnel. */
    TUNNELLED_TARGET("10.8.0.1", "2001:db8:8::1", 8000, Side.SERVERS),
    /** A target on the load balancer's own address. */
    LOCAL_TARGET("10.0.0.254", "2001:db8:1::fe", 8000, Side.SERVERS),
    LOOPBACK_TARGET("127.0.0.1", "::1", 8000, Side.LOOPBACK),
    /** A target with a link-local IPv6 address on an interface without clients. */
    LINK_LOCAL_TARGET("10.0.1.7", "fe80::7", 8000, Side.LOW_MTU),
    /** A target with a link-local IPv6 address on the clients' interface. */
    CLIENT_LINK_TARGET("192.0.2.78", "fe80::78", 8000, Side.CLIENTS),
    /** A router between the load balancer and its targets. It sends ICMP errors. */
    SERVER_ROUTER("10.0.0.250", "2001:db8:1::fa", 0, Side.SERVERS),
    /** A target without a configured port. It is reached on the port that the client used. */
    PORTLESS_TARGET("10.0.0.4", "2001:db8:1::4", 0, Side.SERVERS);

    private final IpAddress v4;
    private final IpAddress v6;
    private final int port;
    private final Side side;
    private final boolean isTarget = name().endsWith("TARGET");

    Role(String v4, String v6, int port, Side side) {
        this.v4 = IpAddress.parse(v4);
        this.v6 = IpAddress.parse(v6);
        this.port = port;
        this.side = side;
    }

    public IpAddress address(Family family) {
        return family == Family.V4 ? v4 : v6;
    }

    public int port() {
        return port;
    }

    /** Returns the interface through which the load balancer reaches this host. */
    public Side side() {
        return side;
    }

    public Mac mac() {
        return new Mac(0x020000000a00L + ordinal());
    }

    /** Returns the next hop towards this host, which is either the router or the host itself. */
    public Role nextHop() {
        return this == FAR_CLIENT ? ROUTER : this;
    }

    public boolean isTarget() {
        return isTarget;
    }
}
