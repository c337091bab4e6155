// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.dataplane.abi.Field;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.stream.LongStream;

/** Reads a value of a per-CPU map, which holds one copy of its struct or counter for each CPU. */
final class PerCpu {

    private PerCpu() {}

    /** Sums a 64-bit counter over all CPUs. */
    static long sum(MemorySegment value) {
        return LongStream.of(value.toArray(ValueLayout.JAVA_LONG)).sum();
    }

    static long sum(BpfMap map, MemorySegment value, Field field, int index) {
        return sum(map, value.toArray(ValueLayout.JAVA_BYTE), field, index);
    }

    static long sum(BpfMap map, byte[] value, Field field, int index) {
        long sum = 0;
        for (int start = 0; start < value.length; start += map.cpuStride()) {
            sum += field.get(value, start, index);
        }
        return sum;
    }

    static MemorySegment cpuSlice(BpfMap map, MemorySegment value, int cpu) {
        return value.asSlice((long) cpu * map.cpuStride(), map.cpuStride());
    }
}
