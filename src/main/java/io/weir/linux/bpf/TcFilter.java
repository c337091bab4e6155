package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.Errno;
import io.weir.linux.Libbpf;
import io.weir.linux.NativeFunction;
import io.weir.linux.net.NetlinkBody;
import io.weir.linux.net.NetlinkSocket;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * A classic TC filter on a clsact qdisc, for kernels before 6.6. It stays attached after the process exits, without
 * being pinned.
 *
 * @param priority the filter's priority, 1 to 65535; lower priorities run first
 * @param handle the number that distinguishes filters of the same priority
 */
public record TcFilter(int interfaceIndex, TcDirection direction, int priority, int handle) {

    // The size and field offsets of libbpf's struct bpf_tc_hook.
    private static final int HOOK_BYTES = 24;
    private static final int HOOK_INTERFACE = 8;
    private static final int HOOK_POINT = 12;

    // The size and field offsets of libbpf's struct bpf_tc_opts.
    private static final int OPTIONS_BYTES = 32;
    private static final int PROGRAM = 8;
    private static final int FLAGS = 12;
    private static final int PROGRAM_ID = 16;
    private static final int HANDLE = 20;
    private static final int PRIORITY = 24;
    private static final int REPLACE = 1;

    // The values of libbpf's enum bpf_tc_attach_point.
    private static final int INGRESS = 1;
    private static final int EGRESS = 2;
    private static final int BOTH = INGRESS | EGRESS;

    /**
     * The size of the kernel's struct tcmsg. Its last field, tcm_info, holds the filter's priority in the upper 16
     * bits.
     */
    private static final int TCMSG_BYTES = 20;

    private static final short RTM_GETTFILTER = 46;
    private static final int PARENT_INGRESS = 0xfffffff2;
    private static final int PARENT_EGRESS = 0xfffffff3;

    private static final NativeFunction CREATE = NativeFunction.libbpfInt("bpf_tc_hook_create", ADDRESS);
    private static final NativeFunction DESTROY = NativeFunction.libbpfInt("bpf_tc_hook_destroy", ADDRESS);
    private static final NativeFunction ATTACH = NativeFunction.libbpfInt("bpf_tc_attach", ADDRESS, ADDRESS);
    private static final NativeFunction DETACH = NativeFunction.libbpfInt("bpf_tc_detach", ADDRESS, ADDRESS);
    private static final NativeFunction QUERY = NativeFunction.libbpfInt("bpf_tc_query", ADDRESS, ADDRESS);

    /** Creates the clsact qdisc. Returns false if it already exists. */
    public static boolean createClsact(int interfaceIndex) {
        String operation = "creating the clsact qdisc on interface " + interfaceIndex;
        return CREATE.checkExcept(Set.of(Errno.EEXIST), operation, hook(interfaceIndex, BOTH)) == 0;
    }

    public static boolean hasNoFilters(int interfaceIndex, TcDirection direction) {
        return priorities(interfaceIndex, direction).findAny().isEmpty();
    }

    public List<String> earlierFilters() {
        return priorities(interfaceIndex, direction)
                .filter(other -> other < priority)
                .distinct()
                .sorted()
                .mapToObj(other -> "of priority " + other)
                .toList();
    }

    private static IntStream priorities(int interfaceIndex, TcDirection direction) {
        int parent = direction == TcDirection.INGRESS ? PARENT_INGRESS : PARENT_EGRESS;
        byte[] body = new NetlinkBody().putInts(0, interfaceIndex, 0, parent, 0).bytes();
        try (NetlinkSocket socket = NetlinkSocket.route()) {
            return socket.dump("filters", RTM_GETTFILTER, body).stream()
                    .mapToInt(message -> message.body().getInt(TCMSG_BYTES - 4) >>> 16);
        }
    }

    /** Removes the clsact qdisc with all its filters. */
    public static void destroyClsact(int interfaceIndex) {
        DESTROY.check("removing clsact from interface " + interfaceIndex, hook(interfaceIndex, BOTH));
    }

    public void attach(BpfProgram program) {
        MemorySegment options = options();
        options.set(JAVA_INT, PROGRAM, program.descriptor());
        options.set(JAVA_INT, FLAGS, REPLACE);
        ATTACH.check("attaching " + this, hook(), options);
    }

    /** The id of the filter's program; empty if the filter does not exist. */
    public OptionalInt query() {
        MemorySegment options = options();
        // All these errors mean that the filter does not exist. EINVAL occurs without a clsact qdisc. EOPNOTSUPP
        // occurs if the qdisc has a shared filter block, or if the kernel lacks TC filters.
        Set<Integer> absent = Set.of(Errno.ENOENT, Errno.EINVAL, Errno.ENODEV, Errno.EOPNOTSUPP);
        int result = QUERY.checkExcept(absent, "querying " + this, hook(), options);
        return result < 0 ? OptionalInt.empty() : OptionalInt.of(options.get(JAVA_INT, PROGRAM_ID));
    }

    public void detach() {
        if (query().isPresent()) {
            DETACH.check("detaching " + this, hook(), options());
        }
    }

    @Override
    public String toString() {
        return "TC " + direction.text() + " of interface " + interfaceIndex + " at priority " + priority;
    }

    private MemorySegment options() {
        MemorySegment options = Libbpf.options(OPTIONS_BYTES);
        options.set(JAVA_INT, HANDLE, handle);
        options.set(JAVA_INT, PRIORITY, priority);
        return options;
    }

    private MemorySegment hook() {
        return hook(interfaceIndex, direction == TcDirection.INGRESS ? INGRESS : EGRESS);
    }

    private static MemorySegment hook(int interfaceIndex, int point) {
        MemorySegment hook = Libbpf.options(HOOK_BYTES);
        hook.set(JAVA_INT, HOOK_INTERFACE, interfaceIndex);
        hook.set(JAVA_INT, HOOK_POINT, point);
        return hook;
    }
}
