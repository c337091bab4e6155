package io.weir.linux.net;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.Descriptor;
import io.weir.linux.KernelException;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** A netlink socket for requests to the kernel, in the network namespace of the thread that opened it. */
public final class NetlinkSocket implements AutoCloseable {

    private static final int AF_NETLINK = 16;
    private static final int SOCK_RAW_CLOEXEC = 0x80003;
    private static final int NETLINK_ROUTE = 0;
    private static final int NETLINK_NETFILTER = 12;
    private static final int NETLINK_GENERIC = 16;
    private static final int ANSWER_BYTES = 65_536;

    private static final NativeFunction SOCKET = NativeFunction.libc("socket", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction SEND =
            NativeFunction.libc("send", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT);
    private static final NativeFunction RECEIVE =
            NativeFunction.libc("recv", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT);

    private final Descriptor socket;

    private NetlinkSocket(int protocol) {
        this.socket = new Descriptor(
                (int) SOCKET.checkErrno("opening a netlink socket", AF_NETLINK, SOCK_RAW_CLOEXEC, protocol));
    }

    /** For routes, traffic control and interfaces (NETLINK_ROUTE). */
    public static NetlinkSocket route() {
        return new NetlinkSocket(NETLINK_ROUTE);
    }

    /** For the packet filter (NETLINK_NETFILTER). */
    static NetlinkSocket netfilter() {
        return new NetlinkSocket(NETLINK_NETFILTER);
    }

    /** For message families that are found by their name (NETLINK_GENERIC). */
    static NetlinkSocket generic() {
        return new NetlinkSocket(NETLINK_GENERIC);
    }

    /**
     * Sends a request.
     *
     * @param what name of the requested object for the error message, as in "a route"
     * @return the first datagram of the answer
     */
    byte[] request(String what, byte[] request) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(ANSWER_BYTES, 8);
            MemorySegment.copy(request, 0, buffer, ValueLayout.JAVA_BYTE, 0, request.length);
            SEND.checkErrno("asking for " + what, socket.number(), buffer, (long) request.length, 0);
            return receive(what, buffer);
        }
    }

    /**
     * Requests a list.
     *
     * @param what name of the requested objects for the error message, as in "interfaces"
     * @param type of the message
     * @param body the bytes after its header
     * @throws KernelException if the kernel refuses
     */
    public List<NetlinkMessage> list(String what, int type, byte[] body) {
        List<NetlinkMessage> all = new ArrayList<>();
        forEach(what, type, body, all::add);
        return all;
    }

    /** Requests a list that may be too large to be kept as a whole. The parameters are those of {@link #list}. */
    void forEach(String what, int type, byte[] body, Consumer<NetlinkMessage> reader) {
        List<NetlinkMessage> part = NetlinkMessage.all(request(what, NetlinkMessage.request(type, true, body)));
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(ANSWER_BYTES, 8);
            while (true) {
                for (NetlinkMessage message : part) {
                    message.refusal().ifPresent(errno -> {
                        throw new KernelException("asking for " + what, errno);
                    });
                    if (message.isEnd()) {
                        return;
                    }
                    reader.accept(message);
                }
                part = NetlinkMessage.all(receive(what, buffer));
            }
        }
    }

    /**
     * Creates or changes an object.
     *
     * @param what the operation for the error message, as in "creating an interface"
     * @param flags NLM_F_*
     * @throws KernelException if the kernel refuses
     */
    void change(String what, int type, int flags, NetlinkBody body) {
        NetlinkMessage.all(request(what, NetlinkMessage.change(type, flags, body.bytes())))
                .forEach(message -> message.refusal().ifPresent(errno -> {
                    throw new KernelException(what, errno);
                }));
    }

    private byte[] receive(String what, MemorySegment buffer) {
        long bytes = (long) RECEIVE.checkErrno("reading " + what, socket.number(), buffer, buffer.byteSize(), 0);
        return buffer.asSlice(0, bytes).toArray(ValueLayout.JAVA_BYTE);
    }

    @Override
    public void close() {
        socket.close();
    }
}
