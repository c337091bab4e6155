// SPDX-License-Identifier: Apache-2.0
package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/** Finds maps by their ids in the kernel. */
public final class MapIds {

    private static final NativeFunction GET_FD_BY_ID = NativeFunction.libbpfInt("bpf_map_get_fd_by_id", JAVA_INT);

    private MapIds() {}

    public static BpfMap open(int id) {
        return new BpfMap(GET_FD_BY_ID.check("opening map " + id, id));
    }

    /** The ids of the maps that a program uses. */
    public static int[] usedBy(BpfProgram program) {
        int descriptor = program.descriptor();
        try (Arena arena = Arena.ofConfined()) {
            int count = KernelInfo.get(
                            "reading a program's properties",
                            descriptor,
                            NativeFunction.struct(KernelInfo.PROGRAM_BYTES))
                    .get(JAVA_INT, 52);
            MemorySegment ids = arena.allocate(JAVA_INT, Math.max(1, count));
            MemorySegment info = arena.allocate(KernelInfo.PROGRAM_BYTES, 8);
            info.set(JAVA_INT, 52, count);
            info.set(ADDRESS, 56, ids);
            KernelInfo.get("reading which maps a program uses", descriptor, info);
            return ids.asSlice(0, 4L * count).toArray(JAVA_INT);
        }
    }
}
