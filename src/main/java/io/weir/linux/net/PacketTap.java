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
import java.util.Optional;

/**
 * A packet(7) socket that captures incoming packets for this host, before TC, the firewall and routing see them. Needs
 * CAP_NET_RAW. A packet that passes both a NIC and its VLAN device is captured twice.
 */
public final class PacketTap implements AutoCloseable {

    private static final short AF_PACKET = 17;
    private static final byte ETH_P_ALL = 3;
    private static final int SO_ATTACH_FILTER = 26;
    private static final int PACKET_HOST = 0;

    private static final int SOCKADDR_LL_BYTES = 20;

    private static final int HEAD_BYTES = 128;

    // Constants for classic BPF socket filters, from linux/filter.h.
    private static final short LOAD_WORD = 0x20;
    private static final short JUMP_IF_EQUAL = 0x15;
    private static final short RETURN = 0x06;
    private static final int SKF_AD_PKTTYPE = -0x1000 + 4;
    private static final int SOCK_FPROG_BYTES = 16;

    private static final NativeFunction RECEIVE =
            NativeFunction.libc("recvfrom", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT, ADDRESS, ADDRESS);

    /** The socket is opened with protocol 0, so that it receives no packets before it is filtered and bound. */
    private final Descriptor socket = Libc.socket("opening a packet socket", AF_PACKET, Libc.SOCK_DGRAM_CLOEXEC, 0);

    /** A captured packet. {@code head} holds its first bytes, starting at the IP header. */
    public record Capture(int interfaceIndex, ByteBuffer head) {}

    /** Captures the packets that contain {@code word} at {@code offset} bytes from the start of the IP header. */
    public PacketTap(int offset, int word) {
        try (Arena arena = Arena.ofConfined()) {
            attachFilter(arena, offset, word);
            ByteBuffer anyInterface = ByteBuffer.allocate(SOCKADDR_LL_BYTES).order(ByteOrder.nativeOrder());
            anyInterface.putShort(AF_PACKET).put(3, ETH_P_ALL);
            Libc.bind("binding a packet socket", socket, anyInterface.array());
        } catch (RuntimeException failure) {
            socket.close();
            throw failure;
        }
    }

    private void attachFilter(Arena arena, int offset, int word) {
        long[] code = {
            instruction(LOAD_WORD, 0, offset),
            instruction(JUMP_IF_EQUAL, 3, word),
            instruction(LOAD_WORD, 0, SKF_AD_PKTTYPE),
            instruction(JUMP_IF_EQUAL, 1, PACKET_HOST),
            instruction(RETURN, 0, HEAD_BYTES),
            instruction(RETURN, 0, 0)
        };
        MemorySegment program = arena.allocate(SOCK_FPROG_BYTES, 8);
        program.set(JAVA_SHORT, 0, (short) code.length);
        program.set(ADDRESS, 8, arena.allocateFrom(JAVA_LONG, code));
        String action = "filtering a packet socket";
        Libc.SETSOCKOPT.checkErrno(
                action, socket.number(), Libc.SOL_SOCKET, SO_ATTACH_FILTER, program, SOCK_FPROG_BYTES);
    }

    /** Encodes a struct sock_filter for a little-endian CPU. */
    private static long instruction(long opcode, long skippedIfFalse, long operand) {
        return opcode | skippedIfFalse << 24 | operand << 32;
    }

    public void broadcast(int interfaceIndex, int ethertype, byte[] payload) {
        ByteBuffer to = ByteBuffer.allocate(SOCKADDR_LL_BYTES)
                .putShort(2, (short) ethertype)
                .put(11, (byte) 6)
                .putLong(12, -1L << 16);
        to.order(ByteOrder.nativeOrder()).putShort(0, AF_PACKET).putInt(4, interfaceIndex);
        Libc.send("sending a frame", socket, payload, 0, to.array());
    }

    /** Returns the next packet; empty after the timeout, or if a signal interrupts the wait. */
    public Optional<Capture> next(Duration timeout) {
        MemorySegment pollFd = NativeFunction.ints(socket.number(), Libc.POLLIN); // struct pollfd
        if (Libc.POLL.callErrno(pollFd, 1L, Math.clamp(timeout.toMillis(), 0, Integer.MAX_VALUE)) <= 0) {
            return Optional.empty();
        }
        MemorySegment head = NativeFunction.struct(HEAD_BYTES);
        MemorySegment from = NativeFunction.struct(SOCKADDR_LL_BYTES);
        MemorySegment fromSize = NativeFunction.ints(SOCKADDR_LL_BYTES);
        long bytes = (long)
                RECEIVE.checkErrno("reading a packet", socket.number(), head, head.byteSize(), 0, from, fromSize);
        byte[] captured = head.asSlice(0, bytes).toArray(JAVA_BYTE);
        return Optional.of(new Capture(from.get(JAVA_INT, 4), ByteBuffer.wrap(captured)));
    }

    @Override
    public void close() {
        socket.close();
    }
}
