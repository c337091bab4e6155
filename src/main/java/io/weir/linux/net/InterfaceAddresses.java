package io.weir.linux.net;

import java.util.List;

/** Reads the host's IP addresses with netlink (RTM_GETADDR), in the calling thread's network namespace. */
public final class InterfaceAddresses {

    private static final int RTM_GETADDR = 22;

    private static final int IFADDRMSG_BYTES = 8;

    private static final int IFA_ADDRESS = 1;
    private static final int IFA_LOCAL = 2;

    private InterfaceAddresses() {}

    /** An address of this host (4 or 16 bytes in network order), with its interface and prefix length. */
    public record Assigned(int interfaceIndex, byte[] address, int prefixLength) {}

    public static List<byte[]> all() {
        return assigned().stream().map(Assigned::address).toList();
    }

    public static List<Assigned> assigned() {
        try (NetlinkSocket socket = NetlinkSocket.route()) {
            return socket.dump("addresses", RTM_GETADDR, new byte[IFADDRMSG_BYTES]).stream()
                    .map(InterfaceAddresses::assigned)
                    .filter(entry -> entry.address().length == 4 || entry.address().length == 16)
                    .toList();
        }
    }

    private static Assigned assigned(NetlinkMessage message) {
        NetlinkMessage.Attributes attributes = message.attributes(IFADDRMSG_BYTES);
        return new Assigned(
                message.body().getInt(4),
                // Prefer IFA_LOCAL, because on a point-to-point link IFA_ADDRESS is the peer's address.
                attributes.bytes(attributes.has(IFA_LOCAL) ? IFA_LOCAL : IFA_ADDRESS),
                message.body().get(1) & 0xff);
    }
}
