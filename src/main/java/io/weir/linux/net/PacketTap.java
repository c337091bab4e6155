package io.weir.linux.net;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import io.weir.linux.Descriptor;
import io.weir.linux.Libc;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Captures selected packets that arrive for this host's MAC addresses, before TC, the firewall and routing (packet(7)).
 * A packet is captured once on each interface that it passes, such as a NIC and its VLAN. Needs CAP_NET_RAW.
 */
public final class PacketTap implements AutoCloseable {

    private static final short AF_PACKET = 17;
    private static final byte ETH_P_ALL = 3;
    private static final int SO_ATTACH_FILTER = 26;
    private static final short POLLIN = 1;
    private static final int PACKET_HOST = 0;

    /** The size of struct sockaddr_ll. */
    private static final int ADDRESS_BYTES = 20;

    private static final int HEAD_BYTES = 128;

    // Classic BPF, see linux/filter.h.
    private static final short LOAD_WORD = 0x20;
    private static final short JUMP_IF_EQUAL = 0x15;
    private static final short RETURN = 0x06;
    private static final int SKF_AD_PKTTYPE = -0x1000 + 4;

    private static final NativeFunction SET_OPTION =
            NativeFunction.libc("setsockopt", JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT);
    private static final NativeFunction POLL = NativeFunction.libc("poll", JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT);
    private static final NativeFunction RECEIVE =
            NativeFunction.libc("recvfrom", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT, ADDRESS, ADDRESS);

    /** Opened with protocol 0, so that the socket receives nothing before it has its filter and is bound. */
    private final Descriptor socket = Libc.socket("opening a packet socket", AF_PACKET, Libc.SOCK_DGRAM_CLOEXEC, 0);

    /** A captured packet. {@code head} holds its first bytes, starting at the IP header. */
    public record Arrival(int interfaceIndex, ByteBuffer head) {}

    private record Instruction(short code, int skippedIfFalse, int operand) {}

    /** Captures the packets that contain {@code word} at {@code offset} bytes from the start of the IP header. */
    public PacketTap(int offset, int word) {
        try (Arena arena = Arena.ofConfined()) {
            filter(
                    arena,
                    List.of(
                            new Instruction(LOAD_WORD, 0, offset),
                            new Instruction(JUMP_IF_EQUAL, 3, word),
                            new Instruction(LOAD_WORD, 0, SKF_AD_PKTTYPE),
                            new Instruction(JUMP_IF_EQUAL, 1, PACKET_HOST),
                            new Instruction(RETURN, 0, HEAD_BYTES),
                            new Instruction(RETURN, 0, 0)));
            ByteBuffer everywhere = ByteBuffer.allocate(ADDRESS_BYTES).order(ByteOrder.nativeOrder());
            Libc.bind(
                    "binding a packet socket",
                    socket,
                    everywhere.putShort(AF_PACKET).put(3, ETH_P_ALL).array());
        } catch (RuntimeException failed) {
            socket.close();
            throw failed;
        }
    }

    private void filter(Arena arena, List<Instruction> instructions) {
        MemorySegment code = arena.allocate(8L * instructions.size(), 8);
        ByteBuffer bytes = code.asByteBuffer().order(ByteOrder.nativeOrder());
        instructions.forEach(next -> bytes.putShort(next.code())
                .put((byte) 0)
                .put((byte) next.skippedIfFalse())
                .putInt(next.operand()));
        MemorySegment program = arena.allocate(16, 8); // struct sock_fprog
        program.set(JAVA_SHORT, 0, (short) instructions.size());
        program.set(ADDRESS, 8, code);
        SET_OPTION.checkErrno(
                "filtering a packet socket", socket.number(), Libc.SOL_SOCKET, SO_ATTACH_FILTER, program, (int)
                        program.byteSize());
    }

    /** Sends a frame with this content to all hosts on a link. */
    public void broadcast(int interfaceIndex, int ethertype, byte[] content) {
        ByteBuffer to = ByteBuffer.allocate(ADDRESS_BYTES)
                .putShort(2, (short) ethertype)
                .put(11, (byte) 6)
                .putLong(12, -1L << 16);
        to.order(ByteOrder.nativeOrder()).putShort(0, AF_PACKET).putInt(4, interfaceIndex);
        Libc.send("sending a frame", socket, content, 0, to.array());
    }

    /** Returns the next packet; empty after the timeout, or if a signal interrupts the wait. */
    public Optional<Arrival> next(Duration timeout) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment pollFd = arena.allocateFrom(JAVA_INT, socket.number(), 0); // struct pollfd
            pollFd.set(JAVA_SHORT, 4, POLLIN);
            if (POLL.callErrno(pollFd, 1L, Math.clamp(timeout.toMillis(), 0, Integer.MAX_VALUE)) <= 0) {
                return Optional.empty();
            }
            MemorySegment head = arena.allocate(HEAD_BYTES);
            MemorySegment from = arena.allocate(ADDRESS_BYTES, 4);
            long bytes = (long) RECEIVE.checkErrno(
                    "reading a packet",
                    socket.number(),
                    head,
                    head.byteSize(),
                    0,
                    from,
                    arena.allocateFrom(JAVA_INT, ADDRESS_BYTES));
            return Optional.of(new Arrival(
                    from.get(JAVA_INT, 4),
                    ByteBuffer.wrap(head.asSlice(0, bytes).toArray(JAVA_BYTE))));
        }
    }

    @Override
    public void close() {
        socket.close();
    }
}
