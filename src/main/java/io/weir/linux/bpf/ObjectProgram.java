package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BOOLEAN;

import io.weir.linux.Libc;
import io.weir.linux.NativeFunction;
import java.lang.foreign.MemorySegment;

/** A program that a BPF object file declares. Loading the object creates it in the kernel. */
public record ObjectProgram(String name, MemorySegment program) {

    private static final NativeFunction SET_AUTOLOAD =
            NativeFunction.libbpfInt("bpf_program__set_autoload", ADDRESS, JAVA_BOOLEAN);
    private static final NativeFunction DESCRIPTOR = NativeFunction.libbpfInt("bpf_program__fd", ADDRESS);

    /** Sets whether loading the object also loads this program. */
    public void autoload(boolean wanted) {
        SET_AUTOLOAD.check("setting autoload of program " + name, program, wanted);
    }

    /** Returns the loaded program with a new descriptor, which the caller must close. */
    public BpfProgram loaded() {
        return new BpfProgram(Libc.duplicate(DESCRIPTOR.check("getting the descriptor of program " + name, program)));
    }
}
