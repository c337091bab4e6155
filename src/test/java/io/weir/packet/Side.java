package io.weir.packet;

/** The load balancer's network interfaces in the packet tests. They exist in the namespace of {@link PacketNamespace}. */
public enum Side {
    /** The loopback interface of the namespace. */
    LOOPBACK("lo", 0),
    /** The interface to the clients in 192.0.2.0/24. */
    CLIENTS("clients0", 1500),
    /** The interface to the targets in 10.0.0.0/24. */
    SERVERS("servers0", 1500),
    /** The interface to 10.0.1.0/24, a network with one target. This interface has a smaller MTU than the others. */
    LOW_MTU("narrow0", 1400),
    /** The interface to 10.0.2.0/24. XDP cannot redirect frames to it. */
    UNLINKED("unlinked0", 1500),
    /** The interface to 10.0.3.0/24. It has IP forwarding disabled, and the data path is not attached to it. */
    UNATTACHED("quiet0", 1500);

    private final String device;
    private final int mtu;

    Side(String device, int mtu) {
        this.device = device;
        this.mtu = mtu;
    }

    public String device() {
        return device;
    }

    public int mtu() {
        return mtu;
    }

    /** The MAC of the interface, which is the source of frames that it sends. */
    public Mac mac() {
        return this == LOOPBACK ? Mac.NONE : new Mac(0x020000000100L + ordinal());
    }
}
