package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_INT_UNALIGNED;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * The input of BPF_PROG_TEST_RUN.
 *
 * @param packet the input packet; empty if the program takes no packet
 * @param context the context struct, such as xdp_md or __sk_buff; empty if the program needs no context
 * @param outputBytes the size in bytes of the buffer for the output packet
 * @param repeat the number of runs; 0 if the program type does not support repetition
 * @param flags a combination of BPF_F_TEST_* flags
 */
public record TestRun(byte[] packet, byte[] context, int outputBytes, int repeat, int flags) {

    /** BPF_F_TEST_XDP_LIVE_FRAMES, which makes the kernel really transmit the packet {@code repeat} times. */
    public static final int LIVE_FRAMES = 2;

    // The size and field offsets of struct bpf_test_run_opts.
    private static final int OPTIONS_BYTES = 80;
    private static final int DATA_IN = 8;
    private static final int DATA_OUT = 16;
    private static final int DATA_SIZE_IN = 24;
    private static final int DATA_SIZE_OUT = 28;
    private static final int CONTEXT_IN = 32;
    private static final int CONTEXT_OUT = 40;
    private static final int CONTEXT_SIZE_IN = 48;
    private static final int CONTEXT_SIZE_OUT = 52;
    private static final int RETURN_VALUE = 56;
    private static final int REPEAT = 60;
    private static final int DURATION = 64;
    private static final int FLAGS = 68;

    // Sizes and field offsets of struct xdp_md and struct __sk_buff.
    private static final int XDP_BYTES = 24;
    private static final int XDP_DATA_END = 4;
    private static final int XDP_INGRESS = 12;
    private static final int SKB_BYTES = 192;
    private static final int SKB_INGRESS = 36;
    private static final int SKB_INTERFACE = 40;

    /** Extra bytes in the output buffer, because a program may add headers of up to 256 bytes to the packet. */
    private static final int MAX_GROWTH_BYTES = 256;

    private static final NativeFunction RUN = NativeFunction.libbpfInt("bpf_prog_test_run_opts", JAVA_INT, ADDRESS);

    /**
     * The output of a test run.
     *
     * @param action the program's return value
     * @param packet the resulting packet
     * @param context the resulting context; empty if there was none
     * @param nanos the average duration of a run
     */
    public record Result(int action, byte[] packet, byte[] context, int nanos) {}

    /** Creates a test run for a packet, without a context struct and therefore without an ingress interface. */
    public static TestRun packet(byte[] packet) {
        return new TestRun(packet, new byte[0], packet.length + MAX_GROWTH_BYTES, 1, 0);
    }

    /**
     * Creates an XDP test run for a packet that arrives on the given interface. The kernel accepts only an interface
     * with an XDP receive queue. A veth has that queue if an XDP program is attached or GRO is enabled.
     */
    public static TestRun xdp(byte[] packet, int interfaceIndex) {
        return packet(packet).withContext(struct(XDP_BYTES, XDP_DATA_END, packet.length, XDP_INGRESS, interfaceIndex));
    }

    /**
     * Creates a test run for a TC program.
     *
     * @param interfaceIndex the index of the interface on which the program runs
     * @param ingressIfindex the index of the interface on which the packet entered the host, or 0 for none
     */
    public static TestRun skb(byte[] packet, int interfaceIndex, int ingressIfindex) {
        return packet(packet)
                .withContext(struct(SKB_BYTES, SKB_INTERFACE, interfaceIndex, SKB_INGRESS, ingressIfindex));
    }

    /** Creates a test run for a {@code SEC("syscall")} program, which takes no packet. */
    public static TestRun syscall() {
        return new TestRun(new byte[0], new byte[0], 0, 0, 0);
    }

    public TestRun withContext(byte[] struct) {
        return new TestRun(packet, struct, outputBytes, repeat, flags);
    }

    public TestRun repeat(int times) {
        return new TestRun(packet, context, outputBytes, times, flags);
    }

    public TestRun withFlags(int bits) {
        return new TestRun(packet, context, (bits & LIVE_FRAMES) != 0 ? 0 : outputBytes, repeat, bits);
    }

    /** Runs the BPF program. Throws only if the system call fails. The program's return value is not checked. */
    public Result run(BpfProgram program) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment options = arena.allocate(OPTIONS_BYTES, 8);
            MemorySegment out = arena.allocate(Math.max(1, outputBytes));
            // Some modes, such as LIVE_FRAMES, allow no output at all. So if the caller wants no output packet, do not
            // request the output context either.
            boolean returnsContext = context.length > 0 && outputBytes > 0;
            MemorySegment contextResult = arena.allocate(Math.max(1, context.length), 8);
            options.set(JAVA_LONG, 0, OPTIONS_BYTES);
            put(options, DATA_IN, DATA_SIZE_IN, packet, arena);
            put(options, CONTEXT_IN, CONTEXT_SIZE_IN, context, arena);
            if (outputBytes > 0) {
                options.set(ADDRESS, DATA_OUT, out);
                options.set(JAVA_INT, DATA_SIZE_OUT, outputBytes);
            }
            if (returnsContext) {
                options.set(ADDRESS, CONTEXT_OUT, contextResult);
                options.set(JAVA_INT, CONTEXT_SIZE_OUT, context.length);
            }
            options.set(JAVA_INT, REPEAT, repeat);
            options.set(JAVA_INT, FLAGS, flags);
            RUN.check(
                    (flags & LIVE_FRAMES) != 0
                            ? "sending live frames of a program (BPF_F_TEST_XDP_LIVE_FRAMES)"
                            : "running a program",
                    program.descriptor(),
                    options);
            return new Result(
                    options.get(JAVA_INT, RETURN_VALUE),
                    out.asSlice(0, outputBytes > 0 ? options.get(JAVA_INT, DATA_SIZE_OUT) : 0)
                            .toArray(JAVA_BYTE),
                    returnsContext ? contextResult.toArray(JAVA_BYTE) : new byte[0],
                    options.get(JAVA_INT, DURATION));
        }
    }

    private static void put(MemorySegment options, int pointerOffset, int sizeOffset, byte[] bytes, Arena arena) {
        if (bytes.length > 0) {
            MemorySegment memory = arena.allocate(bytes.length, 8);
            MemorySegment.copy(bytes, 0, memory, JAVA_BYTE, 0, bytes.length);
            options.set(ADDRESS, pointerOffset, memory);
            options.set(JAVA_INT, sizeOffset, bytes.length);
        }
    }

    private static byte[] struct(int bytes, int firstOffset, int first, int secondOffset, int second) {
        MemorySegment struct = MemorySegment.ofArray(new byte[bytes]);
        struct.set(JAVA_INT_UNALIGNED, firstOffset, first);
        struct.set(JAVA_INT_UNALIGNED, secondOffset, second);
        return struct.toArray(JAVA_BYTE);
    }
}
