package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.Libbpf;
import io.weir.linux.NativeFunction;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A BPF link: a program that is attached to a hook. The program stays attached as long as a descriptor or a pin refers
 * to the link. The program can be replaced without missing a packet.
 */
public final class BpfLink extends BpfHandle {

    // enum bpf_attach_type
    private static final int XDP = 37;
    private static final int TCX_INGRESS = 46;
    private static final int TCX_EGRESS = 47;

    /** The index of lo in every network namespace. */
    private static final int LOOPBACK_INDEX = 1;

    /** Attaches a program before all existing programs. */
    private static final int BPF_F_BEFORE = 8;

    // The layout of struct bpf_link_create_opts.
    private static final int LINK_OPTS_BYTES = 64;
    private static final int FLAGS_OFFSET = 8;

    private static final NativeFunction CREATE =
            NativeFunction.libbpfInt("bpf_link_create", JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS);
    private static final NativeFunction UPDATE =
            NativeFunction.libbpfInt("bpf_link_update", JAVA_INT, JAVA_INT, ADDRESS);
    private static final NativeFunction RAW_TRACEPOINT =
            NativeFunction.libbpfInt("bpf_raw_tracepoint_open", ADDRESS, JAVA_INT);
    private static final NativeFunction DETACH = NativeFunction.libbpfInt("bpf_link_detach", JAVA_INT);

    /** The maximum number of attached programs to query. Real interfaces have far fewer. */
    private static final int MAX_PROGRAMS = 16;

    private static final NativeFunction QUERY =
            NativeFunction.libbpfInt("bpf_prog_query", JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS, ADDRESS, ADDRESS);

    private BpfLink(int descriptor) {
        super(descriptor);
    }

    public static BpfLink xdp(BpfProgram program, int interfaceIndex, Xdp.Mode mode) {
        return create("XDP (" + mode.text() + ")", program, interfaceIndex, XDP, mode.flag());
    }

    /** Attaches a program to TCX, ahead of all others. Fails with EINVAL if the kernel lacks TCX. */
    public static BpfLink tcx(BpfProgram program, int interfaceIndex, TcDirection direction) {
        return create("TC " + direction.text(), program, interfaceIndex, tcxType(direction), BPF_F_BEFORE);
    }

    /** Whether the kernel has TCX. Returns false if this thread lacks CAP_NET_ADMIN, which the query needs. */
    public static boolean hasTcx() {
        return hasAttachType(TCX_INGRESS);
    }

    /** Whether the kernel supports this attach type. Querying the attached programs fails for an unknown type. */
    static boolean hasAttachType(int type) {
        return QUERY.call(LOOPBACK_INDEX, type, 0, MemorySegment.NULL, MemorySegment.NULL, NativeFunction.ints(0)) == 0;
    }

    private static int tcxType(TcDirection direction) {
        return direction == TcDirection.INGRESS ? TCX_INGRESS : TCX_EGRESS;
    }

    public static BpfLink rawTracepoint(BpfProgram program, String tracepoint) {
        return new BpfLink(
                RAW_TRACEPOINT.check("attaching to the tracepoint " + tracepoint, tracepoint, program.descriptor()));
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

    public static LinkInfo info(Path pin) {
        try (BpfLink link = open(pin)) {
            return link.info();
        }
    }

    private static BpfLink create(String hook, BpfProgram program, int interfaceIndex, int type, int flags) {
        String operation = "attaching " + hook + " to interface " + interfaceIndex;
        MemorySegment options = Libbpf.options(LINK_OPTS_BYTES);
        options.set(JAVA_INT, FLAGS_OFFSET, flags);
        return new BpfLink(CREATE.check(operation, program.descriptor(), interfaceIndex, type, options));
    }

    /** Lists the id and name of each TCX program that runs before the program {@code id}, in execution order. */
    public static List<String> tcxAhead(int interfaceIndex, TcDirection direction, int id) {
        List<String> ahead = new ArrayList<>();
        for (int other : tcxPrograms(interfaceIndex, direction)) {
            if (other == id) {
                return ahead;
            }
            ahead.add(other + " (" + programName(other) + ")");
        }
        return List.of();
    }

    private static int[] tcxPrograms(int interfaceIndex, TcDirection direction) {
        int[] ids = new int[MAX_PROGRAMS];
        MemorySegment count = NativeFunction.ints(MAX_PROGRAMS);
        int result = QUERY.call(
                interfaceIndex, tcxType(direction), 0, MemorySegment.NULL, MemorySegment.ofArray(ids), count);
        // ENOSPC means that there are more programs; the kernel still returns those that fit.
        boolean hasFailed = result < 0 && result != -Errno.ENOSPC;
        return hasFailed ? new int[0] : Arrays.copyOf(ids, Math.min(MAX_PROGRAMS, count.get(JAVA_INT, 0)));
    }

    private static String programName(int program) {
        try (BpfProgram opened = BpfProgram.ofId(program)) {
            return opened.info().name();
        } catch (KernelException unloaded) {
            return "gone"; // the program has just been unloaded
        }
    }

    /**
     * The properties of a BPF link in the kernel.
     *
     * @param type {@link #XDP}, {@link #TCX}, or another type that Weir does not use
     * @param interfaceIndex the index of the interface; 0 after the interface was deleted
     * @param attachType for a TCX link, 46 (ingress) or 47 (egress)
     */
    public record LinkInfo(int type, int id, int programId, int interfaceIndex, int attachType) {
        public static final int XDP = 6;
        public static final int TCX = 11;
    }
}
