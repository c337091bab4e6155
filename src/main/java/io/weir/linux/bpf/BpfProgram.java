package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.KernelException;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;

/** A loaded BPF program. This object owns a file descriptor for it. */
public final class BpfProgram extends BpfHandle {

    // The size and field offsets of libbpf's struct bpf_test_run_opts.
    private static final int OPTIONS_BYTES = 80;
    private static final int DATA_IN = 8;
    private static final int DATA_SIZE_IN = 24;
    private static final int RETURN_VALUE = 56;

    /** The size of the dummy packet for test runs. The kernel refuses to run a TC program without a packet. */
    private static final int PACKET_BYTES = 64;

    private static final MethodHandle RUN = NativeFunction.fastHandle("bpf_prog_test_run_opts");
    private static final NativeFunction BY_ID = NativeFunction.libbpfInt("bpf_prog_get_fd_by_id", JAVA_INT);

    BpfProgram(int descriptor) {
        super(descriptor);
    }

    public static BpfProgram ofId(int id) {
        return new BpfProgram(BY_ID.check("opening program " + id, id));
    }

    public ProgramInfo info() {
        return KernelInfo.program(descriptor());
    }

    /** Stores the program in a program array, for {@code bpf_tail_call}. */
    public void putInto(BpfMap programArray, int index) {
        programArray.put(index, BpfMap.word(descriptor()));
    }

    /** Runs this TC program once with BPF_PROG_TEST_RUN on a dummy packet, and returns the program's return value. */
    public int run() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment options = arena.allocate(OPTIONS_BYTES, 8); // native memory, so the call need not copy it
            options.set(JAVA_LONG, 0, OPTIONS_BYTES);
            options.set(ADDRESS, DATA_IN, arena.allocate(PACKET_BYTES, 8));
            options.set(JAVA_INT, DATA_SIZE_IN, PACKET_BYTES);
            int result = testRun(options);
            if (result < 0) {
                throw new KernelException("running a program", result);
            }
            return options.get(JAVA_INT, RETURN_VALUE);
        }
    }

    private int testRun(MemorySegment options) {
        try {
            return (int) RUN.invokeExact(descriptor(), options, MemorySegment.NULL, 0L);
        } catch (Throwable t) {
            throw BpfMap.rethrow(t);
        }
    }

    /** The id and name of a loaded BPF program. The kernel truncates the name to 15 characters. */
    public record ProgramInfo(int id, String name) {}
}
