// SPDX-License-Identifier: Apache-2.0
package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.Errno;
import io.weir.linux.NativeFunction;
import java.lang.foreign.MemorySegment;
import java.util.Optional;

/**
 * Asks the kernel whether it has a BPF feature, by loading a tiny TC program that uses the feature. The kernel's
 * version number does not answer that question: RHEL 9 calls itself 5.14, and has most BPF features of Linux 6.
 */
public final class KernelProbes {

    private static final int PROG_TYPE_SCHED_CLS = 3;

    /** The kernel's BPF_CMPXCHG operation, which goes into the immediate field of an atomic instruction. */
    static final int COMPARE_AND_EXCHANGE = 0xf1;

    private static final long CLEAR_R0 = instruction(0xb7, 0, 0, 0);
    private static final long EXIT = instruction(0x95, 0, 0, 0);
    private static final int FRAME_POINTER = 10;

    /** The offset of jited_prog_len in struct bpf_prog_info. */
    private static final int JITED_LEN_OFFSET = 16;

    private static final NativeFunction LOAD =
            NativeFunction.libbpfInt("bpf_prog_load", JAVA_INT, ADDRESS, ADDRESS, ADDRESS, JAVA_LONG, ADDRESS);
    private static final NativeFunction HELPER =
            NativeFunction.libbpfInt("libbpf_probe_bpf_helper", JAVA_INT, JAVA_INT, ADDRESS);

    private KernelProbes() {}

    /** Returns empty if this thread lacks permission to load BPF programs. */
    public static Optional<KernelProbes> ifPermitted() {
        int result = load(CLEAR_R0, EXIT);
        if (result >= 0) {
            new BpfProgram(result).close();
        }
        // EINVAL and ENOSYS indicate a missing kernel feature, which the probes will report. Any other error is taken
        // as a lack of permission.
        boolean isPermitted = result >= 0 || result == -Errno.EINVAL || result == -Errno.ENOSYS;
        return isPermitted ? Optional.of(new KernelProbes()) : Optional.empty();
    }

    public boolean hasJit() {
        return isCompiled(CLEAR_R0, EXIT);
    }

    public boolean hasCompareAndExchange() {
        return hasAtomic(COMPARE_AND_EXCHANGE);
    }

    /** Whether the JIT can compile this atomic operation. */
    boolean hasAtomic(int operation) {
        long clearStackSlot = instruction(0x7a, FRAME_POINTER, -8, 0);
        long atomicOnStackSlot = instruction(0xdb, FRAME_POINTER, -8, operation);
        return isCompiled(CLEAR_R0, clearStackSlot, atomicOnStackSlot, CLEAR_R0, EXIT);
    }

    /** @param helper the helper's number in enum bpf_func_id */
    public boolean hasHelper(int helper) {
        return HELPER.call(PROG_TYPE_SCHED_CLS, helper, MemorySegment.NULL) != 0;
    }

    private static boolean isCompiled(long... instructions) {
        int descriptor = load(instructions);
        if (descriptor < 0) {
            return false;
        }
        try (BpfProgram _ = new BpfProgram(descriptor)) {
            MemorySegment info = NativeFunction.struct(KernelInfo.PROGRAM_BYTES);
            // The kernel may accept a program and only interpret it, so check that machine code exists.
            return KernelInfo.get("reading a program's size", descriptor, info).get(JAVA_INT, JITED_LEN_OFFSET) > 0;
        }
    }

    /** Returns the loaded program's descriptor, or -errno. */
    private static int load(long... instructions) {
        MemorySegment code = MemorySegment.ofArray(instructions);
        return LOAD.call(
                PROG_TYPE_SCHED_CLS, MemorySegment.NULL, "GPL", code, (long) instructions.length, MemorySegment.NULL);
    }

    /** Encodes a struct bpf_insn for a little-endian host. The source register is r0. */
    private static long instruction(int opcode, int destination, int offset, int immediate) {
        return opcode | (long) destination << 8 | (offset & 0xffffL) << 16 | (long) immediate << 32;
    }
}
