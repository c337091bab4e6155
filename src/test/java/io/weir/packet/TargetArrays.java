// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MapSlices;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import java.util.stream.IntStream;

/** Batch access to the BPF arrays that are indexed by target. */
final class TargetArrays {

    static final int COUNT = 2 * Role.values().length;

    private static final MemorySegment INDICES =
            Arena.global().allocateFrom(JAVA_INT, IntStream.range(0, COUNT).toArray());

    private TargetArrays() {}

    /** Visits each element with its index. The memory is valid only during the call. */
    static void read(BpfMap map, ObjIntConsumer<MemorySegment> visitor) {
        try (MapSlices slices = map.slices(COUNT)) {
            slices.next((key, value) -> {
                visitor.accept(value, key.get(JAVA_INT, 0));
                return true;
            });
        }
    }

    static void rewrite(BpfMap map, Consumer<MemorySegment> change) {
        long bytes = map.valueSize();
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment values = arena.allocate(COUNT * bytes, 8);
            read(
                    map,
                    (value, index) ->
                            change.accept(values.asSlice(index * bytes, bytes).copyFrom(value)));
            map.updateAll(INDICES, values, COUNT);
        }
    }
}
