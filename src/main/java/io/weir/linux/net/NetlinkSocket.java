package io.weir.linux.net;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.Descriptor;
import io.weir.linux.KernelException;
import io.weir.linux.Libc;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * A netlink socket for requests to the kernel, in the network namespace of the thread that opened it. If the kernel
 * refuses a dump or a change, a {@link KernelException} is thrown.
 */
public final class NetlinkSocket implements AutoCloseable {

    static final int AF_NETLINK = 16;
    static final int NETLINK_ROUTE = 0;
    static final int NETLINK_NETFILTER = 12;
    static final int NETLINK_GENERIC = 16;
    private static final int SOL_NETLINK = 270;
    private static final int NETLINK_GET_STRICT_CHK = 12;
    private static final int REPLY_BYTES = 65_536;

    /** The buffer size for a reply with one object (NLMSG_GOODSIZE). A larger buffer would take longer to zero. */
    private static final int OBJECT_BYTES = 8_192;

    static final NativeFunction RECEIVE =
            NativeFunction.libc("recv", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT);

    private final Descriptor socket;

    NetlinkSocket(int protocol) {
        this.socket = open(protocol);
    }

    static Descriptor open(int protocol) {
        return Libc.socket("opening a netlink socket", AF_NETLINK, Libc.SOCK_RAW_CLOEXEC, protocol);
    }

    public static NetlinkSocket route() {
        return new NetlinkSocket(NETLINK_ROUTE);
    }

    /** Makes the kernel apply the filters in a dump request. By default, it ignores them. */
    void enableDumpFilters() {
        Libc.SETSOCKOPT.checkErrno(
                "enabling netlink filters",
                socket.number(),
                SOL_NETLINK,
                NETLINK_GET_STRICT_CHK,
                NativeFunction.ints(1),
                Integer.BYTES);
    }

    /** Requests one object, and returns the reply. {@code label} names the object in errors, as in "a route". */
    List<NetlinkMessage> get(String label, int type, NetlinkBody body) {
        return request(label, NetlinkMessage.request(type, 0, body.bytes()), OBJECT_BYTES);
    }

    /** Returns the messages in the first datagram of the reply. */
    private List<NetlinkMessage> request(String label, byte[] request, int replyBytes) {
        Libc.send("querying " + label, socket, request, 0, new byte[0]);
        try (Arena arena = Arena.ofConfined()) {
            return receive(label, arena.allocate(replyBytes, 8));
        }
    }

    /**
     * Sends a dump request, and returns the reply.
     *
     * @param label a description for error messages, such as "interfaces"
     */
    public List<NetlinkMessage> dump(String label, int type, byte[] body) {
        List<NetlinkMessage> messages = new ArrayList<>();
        forEach(label, type, body, messages::add);
        return messages;
    }

    /** Sends a dump request, and streams the messages to {@code reader}, so that a large reply is not buffered. */
    void forEach(String label, int type, byte[] body, Consumer<NetlinkMessage> reader) {
        String operation = "querying " + label;
        Libc.send(operation, socket, NetlinkMessage.request(type, NetlinkMessage.NLM_F_DUMP, body), 0, new byte[0]);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(REPLY_BYTES, 8);
            while (true) {
                for (NetlinkMessage message : receive(label, buffer)) {
                    message.throwIfError(operation);
                    if (message.isEnd()) {
                        return;
                    }
                    reader.accept(message);
                }
            }
        }
    }

    /** Creates or changes a kernel object. {@code label} names the operation in errors, as in "adding a route". */
    void change(String label, int type, int flags, NetlinkBody body) {
        request(label, NetlinkMessage.request(type, NetlinkMessage.NLM_F_ACK | flags, body.bytes()), REPLY_BYTES)
                .forEach(message -> message.throwIfError(label));
    }

    private List<NetlinkMessage> receive(String label, MemorySegment buffer) {
        long bytes = (long) RECEIVE.checkErrno("reading " + label, socket.number(), buffer, buffer.byteSize(), 0);
        return NetlinkMessage.parse(buffer.asSlice(0, bytes).toArray(ValueLayout.JAVA_BYTE));
    }

    @Override
    public void close() {
        socket.close();
    }
}
