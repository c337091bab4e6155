// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.Layout;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Cpus;
import java.lang.foreign.MemorySegment;
import java.util.Comparator;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Edits the targets' cached next hops. Without a cached hop, a packet cannot take the XDP fast path. */
final class NextHopCache {

    private static final Field HOP = Layout.of("target_counters").field("hop");
    private static final Field HOP_CHECKED = Layout.of("target_counters").field("hop_checked");
    private static final Field GENERATION = Layout.of("hop").field("generation");

    private NextHopCache() {}

    /**
     * Copies each target's most recently cached next hop to all CPUs. The cache is per CPU, and the test thread may
     * move between CPUs.
     */
    static void share(DataPath path) {
        share(path, _ -> {});
    }

    /** Like {@link #share}, and makes the hops valid again after a change of the configuration. */
    static void revalidate(DataPath path) {
        long generation = NodeAbi.Settings.GENERATION.get(
                path.objects().map(MapShape.SETTINGS).get(0));
        share(path, hop -> GENERATION.set(hop, generation));
    }

    private static void share(DataPath path, Consumer<MemorySegment> editHop) {
        BpfMap counters = path.objects().map(MapShape.TARGET_COUNTERS);
        TargetArrays.rewrite(
                counters,
                value -> perCpuValues(counters, value)
                        .max(Comparator.comparingLong(cpu -> GENERATION.get(HOP.slice(cpu, 0))))
                        .ifPresent(cached -> perCpuValues(counters, value).forEach(cpu -> {
                            HOP.slice(cpu, 0).copyFrom(HOP.slice(cached, 0));
                            editHop.accept(HOP.slice(cpu, 0));
                            HOP_CHECKED.set(cpu, HOP_CHECKED.get(cached));
                        })));
    }

    static Stream<MemorySegment> perCpuValues(BpfMap map, MemorySegment value) {
        return IntStream.range(0, Cpus.possible()).mapToObj(cpu -> value.asSlice((long) cpu * map.cpuStride()));
    }
}
