package io.weir.linux.net;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.Descriptor;
import io.weir.linux.Libc;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Sends IP packets as they are, by the routes of the calling thread's network namespace (raw(7)). Needs CAP_NET_RAW. */
public final class RawSocket implements AutoCloseable {

    private static final short AF_INET = 2;
    private static final short AF_INET6 = 10;
    private static final int SOCK_RAW_CLOEXEC = 0x80003;
    private static final int IPPROTO_RAW = 255;

    /** Of struct sockaddr_in6; struct sockaddr_in is shorter. */
    private static final int ADDRESS_BYTES = 28;

    private static final NativeFunction SEND =
            NativeFunction.libc("sendto", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT, ADDRESS, JAVA_INT);

    private final ByteBuffer destination = ByteBuffer.allocate(ADDRESS_BYTES).order(ByteOrder.nativeOrder());
    private final Descriptor socket;

    /**
     * @param address of the destination: 4 or 16 bytes, network order
     * @param zone the interface of a link-local address
     */
    public RawSocket(byte[] address, int zone) {
        short family = address.length == 4 ? AF_INET : AF_INET6;
        destination.putShort(0, family).put(family == AF_INET ? 4 : 8, address).putInt(24, zone);
        socket = Libc.socket("opening a raw socket", family, SOCK_RAW_CLOEXEC, IPPROTO_RAW);
    }

    /** @param packet with its IP header; the kernel fills in the checksum of that of IPv4 */
    public void send(byte[] packet) {
        try (Arena arena = Arena.ofConfined()) {
            SEND.checkErrno(
                    "sending a packet",
                    socket.number(),
                    arena.allocateFrom(JAVA_BYTE, packet),
                    (long) packet.length,
                    0,
                    arena.allocateFrom(JAVA_BYTE, destination.array()),
                    ADDRESS_BYTES);
        }
    }

    @Override
    public void close() {
        socket.close();
    }
}
