package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.Descriptor;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;

/**
 * A BPF link: a program that is attached to a hook. The program stays attached as long as a descriptor or a pin refers
 * to the link. It can be replaced without missing a packet.
 */
public final class BpfLink implements AutoCloseable {

    // enum bpf_attach_type
    private static final int XDP = 37;
    private static final int TCX_INGRESS = 46;
    private static final int TCX_EGRESS = 47;

    /** The flag BPF_F_BEFORE. Without a reference program, it attaches before all existing programs. */
    private static final int FIRST = 8;

    // struct bpf_link_create_opts
    private static final int OPTIONS_BYTES = 64;
    private static final int FLAGS = 8;

    private static final NativeFunction CREATE =
            NativeFunction.libbpfInt("bpf_link_create", JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS);
    private static final NativeFunction UPDATE =
            NativeFunction.libbpfInt("bpf_link_update", JAVA_INT, JAVA_INT, ADDRESS);
    private static final NativeFunction RAW_TRACEPOINT =
            NativeFunction.libbpfInt("bpf_raw_tracepoint_open", ADDRESS, JAVA_INT);
    private static final NativeFunction DETACH = NativeFunction.libbpfInt("bpf_link_detach", JAVA_INT);

    private final Descriptor descriptor;

    private BpfLink(int descriptor) {
        this.descriptor = new Descriptor(descriptor);
    }

    /** Attaches to the driver's or the generic XDP hook. */
    public static BpfLink xdp(BpfProgram program, int interfaceIndex, Xdp.Mode mode) {
        return create(
                "attaching XDP (" + mode.text() + ") to interface " + interfaceIndex,
                program,
                interfaceIndex,
                XDP,
                mode.flag());
    }

    /**
     * Attaches a program to TCX, ahead of all existing programs, because they could consume its packets. Kernels before
     * 6.6 fail with EINVAL; use {@link TcFilter} there.
     */
    public static BpfLink tcx(BpfProgram program, int interfaceIndex, TcDirection direction) {
        return create(
                "attaching TC " + direction.text() + " to interface " + interfaceIndex,
                program,
                interfaceIndex,
                tcxType(direction),
                FIRST);
    }

    static int tcxType(TcDirection direction) {
        return direction == TcDirection.INGRESS ? TCX_INGRESS : TCX_EGRESS;
    }

    public static BpfLink rawTracepoint(BpfProgram program, String tracepoint) {
        try (Arena arena = Arena.ofConfined()) {
            return new BpfLink(RAW_TRACEPOINT.check(
                    "attaching to the tracepoint " + tracepoint, arena.allocateFrom(tracepoint), program.descriptor()));
        }
    }

    public static BpfLink open(Path pin) {
        return new BpfLink(Pins.open(pin));
    }

    /** Replaces the program atomically. */
    public void update(BpfProgram program) {
        UPDATE.check("replacing an attached program", descriptor(), program.descriptor(), MemorySegment.NULL);
    }

    /** Detaches the program, even if other descriptors or pins still refer to the link. */
    public void detach() {
        DETACH.check("detaching a program", descriptor());
    }

    public LinkInfo info() {
        return KernelInfo.link(descriptor());
    }

    public void pin(Path path) {
        Pins.pin(descriptor(), path);
    }

    public int descriptor() {
        return descriptor.number();
    }

    @Override
    public void close() {
        descriptor.close();
    }

    private static BpfLink create(String operation, BpfProgram program, int interfaceIndex, int type, int flags) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment options = arena.allocate(OPTIONS_BYTES, 8);
            options.set(JAVA_LONG, 0, OPTIONS_BYTES);
            options.set(JAVA_INT, FLAGS, flags);
            return new BpfLink(CREATE.check(operation, program.descriptor(), interfaceIndex, type, options));
        }
    }
}
