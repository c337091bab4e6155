package io.weir.linux.net;

import io.weir.linux.Descriptor;
import io.weir.linux.Libc;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Sends complete IP packets (raw(7)) from the calling thread's network namespace. Needs CAP_NET_RAW. */
public final class RawSocket {

    private static final int IPPROTO_RAW = 255;

    /** The size of struct sockaddr_in6; struct sockaddr_in is shorter. */
    private static final int ADDRESS_BYTES = 28;

    private RawSocket() {}

    /**
     * Sends a packet. Each call opens its own socket, because packets that wait for ARP could clog a shared one.
     *
     * @param packet the packet with its IP header; the kernel fills in the IPv4 header checksum
     * @param address the destination, 4 or 16 bytes in network order
     * @param zone the interface index, if the destination is link-local
     */
    public static void send(byte[] packet, byte[] address, int zone) {
        int family = Libc.family(address);
        ByteBuffer destination = ByteBuffer.allocate(ADDRESS_BYTES)
                .order(ByteOrder.nativeOrder())
                .putShort(0, (short) family)
                .put(family == Libc.AF_INET ? 4 : 8, address)
                .putInt(24, zone);
        try (Descriptor socket = Libc.socket("opening a raw socket", family, Libc.SOCK_RAW_CLOEXEC, IPPROTO_RAW)) {
            Libc.send("sending a packet", socket, packet, 0, destination.array());
        }
    }
}
