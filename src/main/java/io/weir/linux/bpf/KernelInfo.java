package io.weir.linux.bpf;

import static io.weir.linux.NativeFunction.struct;
import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.NativeFunction;
import io.weir.linux.bpf.BpfLink.LinkInfo;
import io.weir.linux.bpf.BpfProgram.ProgramInfo;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;

/**
 * Reads the properties of BPF objects (BPF_OBJ_GET_INFO_BY_FD). The buffers have the struct sizes of libbpf 1.1. A
 * newer kernel fills in only what fits, and an older kernel leaves the remaining fields zero.
 */
final class KernelInfo {

    static final int MAP_BYTES = 88;
    static final int PROGRAM_BYTES = 232;
    static final int LINK_BYTES = 48;

    private static final NativeFunction GET =
            NativeFunction.libbpfInt("bpf_obj_get_info_by_fd", JAVA_INT, ADDRESS, ADDRESS);

    private KernelInfo() {}

    static MapInfo map(int descriptor) {
        MemorySegment info = get("reading a map's properties", descriptor, struct(MAP_BYTES));
        return new MapInfo(
                info.get(JAVA_INT, 0),
                info.get(JAVA_INT, 4),
                info.get(JAVA_INT, 8),
                info.get(JAVA_INT, 12),
                info.get(JAVA_INT, 16),
                info.get(JAVA_INT, 20),
                name(info, 24),
                info.get(JAVA_INT, 64),
                info.get(JAVA_INT, 68),
                info.get(JAVA_INT, 72));
    }

    static ProgramInfo program(int descriptor) {
        MemorySegment info = get("reading a program's properties", descriptor, struct(PROGRAM_BYTES));
        return new ProgramInfo(info.get(JAVA_INT, 4), name(info, 64));
    }

    static LinkInfo link(int descriptor) {
        MemorySegment info = get("reading a link's properties", descriptor, struct(LINK_BYTES));
        return new LinkInfo(
                info.get(JAVA_INT, 0),
                info.get(JAVA_INT, 4),
                info.get(JAVA_INT, 8),
                info.get(JAVA_INT, 16),
                info.get(JAVA_INT, 20));
    }

    static byte[] btf(int descriptor) {
        try (Arena arena = Arena.ofConfined()) {
            int size =
                    get("reading the size of BTF data", descriptor, struct(32)).get(JAVA_INT, 8);
            MemorySegment types = arena.allocate(size, 8);
            MemorySegment info = struct(32);
            info.set(ADDRESS, 0, types);
            info.set(JAVA_INT, 8, size);
            get("reading BTF data", descriptor, info);
            return types.toArray(JAVA_BYTE);
        }
    }

    /** Fills {@code info} with the properties of an object, and returns it. */
    static MemorySegment get(String operation, int descriptor, MemorySegment info) {
        GET.check(operation, descriptor, info, NativeFunction.ints((int) info.byteSize()));
        return info;
    }

    private static String name(MemorySegment info, long offset) {
        return info.asSlice(offset, 16).getString(0, StandardCharsets.US_ASCII);
    }
}
