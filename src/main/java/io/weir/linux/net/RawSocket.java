package io.weir.linux.net;

import io.weir.linux.Descriptor;
import io.weir.linux.Libc;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Sends IP packets as they are, by the routes of the calling thread's network namespace (raw(7)). Needs CAP_NET_RAW. */
public final class RawSocket implements AutoCloseable {

    private static final int IPPROTO_RAW = 255;

    /** Of struct sockaddr_in6; struct sockaddr_in is shorter. */
    private static final int ADDRESS_BYTES = 28;

    private final ByteBuffer destination = ByteBuffer.allocate(ADDRESS_BYTES).order(ByteOrder.nativeOrder());
    private final Descriptor socket;

    /**
     * @param address of the destination: 4 or 16 bytes, network order
     * @param zone the interface of a link-local address
     */
    public RawSocket(byte[] address, int zone) {
        int family = Libc.family(address);
        destination
                .putShort(0, (short) family)
                .put(family == Libc.AF_INET ? 4 : 8, address)
                .putInt(24, zone);
        socket = Libc.socket("opening a raw socket", family, Libc.SOCK_RAW_CLOEXEC, IPPROTO_RAW);
    }

    /** @param packet with its IP header; the kernel fills in the checksum of that of IPv4 */
    public void send(byte[] packet) {
        Libc.send("sending a packet", socket, packet, 0, destination.array());
    }

    @Override
    public void close() {
        socket.close();
    }
}
