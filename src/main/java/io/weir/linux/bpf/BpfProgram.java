package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.Descriptor;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;

/** A BPF program in the kernel, with its own descriptor. */
public final class BpfProgram implements AutoCloseable {

    private static final NativeFunction BY_ID = NativeFunction.libbpfInt("bpf_prog_get_fd_by_id", JAVA_INT);

    private final Descriptor descriptor;

    /** Takes ownership of the descriptor. */
    BpfProgram(int descriptor) {
        this.descriptor = new Descriptor(descriptor);
    }

    /** Opens a program by its id in the kernel. */
    public static BpfProgram ofId(int id) {
        return new BpfProgram(BY_ID.check("opening program " + id, id));
    }

    public int descriptor() {
        return descriptor.number();
    }

    public ProgramInfo info() {
        return KernelInfo.program(descriptor());
    }

    /** The ids of the maps that the program uses. */
    public int[] mapIds() {
        return KernelInfo.programMaps(descriptor());
    }

    /** Stores the program in a program array, for {@code bpf_tail_call}. */
    public void putInto(BpfMap programArray, int index) {
        try (Arena arena = Arena.ofConfined()) {
            programArray.update(
                    arena.allocateFrom(JAVA_INT, index), arena.allocateFrom(JAVA_INT, descriptor()), BpfMap.ANY);
        }
    }

    /**
     * Runs the program with BPF_PROG_TEST_RUN.
     *
     * @throws io.weir.linux.KernelException if the kernel cannot run it; the program's own return value is in the result
     */
    public TestRun.Result run(TestRun run) {
        return run.on(descriptor());
    }

    @Override
    public void close() {
        descriptor.close();
    }
}
