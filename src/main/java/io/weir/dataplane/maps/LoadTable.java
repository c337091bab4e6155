// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.PoolAbi.Load;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import io.weir.stats.TargetLoads;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * Each target's connection count and limit. Limits are written through mmap, because a normal BPF map update would also
 * overwrite the count, which the data path maintains.
 */
public final class LoadTable implements TargetLoads, AutoCloseable {
    private final MappedArray loads;
    private Set<Integer> limited = Set.of();

    LoadTable(BpfMap map) {
        this.loads = map.map();
    }

    /**
     * Keeps the old and new BPF programs from choosing the same NAT source ports during an upgrade. Both allocate ports
     * in the same sequence (see {@code bpf/mode/port_rotation.h}), so give the new programs a head start of an eighth
     * of the port range. Call this after copying the map.
     */
    public static void skipSourcePorts(BpfMaps maps) {
        int cycle = new Counters(maps).sourcePortsPerAddress();
        if (cycle == 0) {
            return;
        }
        try (MappedArray loads = maps.map(MapShape.LOADS).map()) {
            for (int target = 0; target < loads.entries(); target++) {
                if (loads.readInt(target, Load.PORT_SECRET.offset()) != 0) {
                    skipSourcePorts(loads.value(target), cycle);
                }
            }
        }
    }

    private static void skipSourcePorts(MemorySegment load, int cycle) {
        for (int i = 0; i < Load.PORT_COUNTERS.count(); i++) {
            Load.PORT_COUNTERS.set(load, i, (Load.PORT_COUNTERS.get(load, i) + cycle / 8) % cycle);
        }
    }

    void putLimits(Map<Integer, Integer> limits) {
        limited.stream()
                .filter(index -> !limits.containsKey(index))
                .forEach(index -> loads.writeInt(index, Load.LIMIT.offset(), 0));
        limits.forEach((index, limit) -> loads.writeInt(index, Load.LIMIT.offset(), limit));
        limited = limits.keySet();
    }

    Map<Integer, Integer> limits() {
        Map<Integer, Integer> limits = new HashMap<>();
        for (int index = 0; index < loads.entries(); index++) {
            int limit = limit(index);
            if (limit != 0) {
                limits.put(index, limit);
            }
        }
        limited = Set.copyOf(limits.keySet());
        return limits;
    }

    @Override
    public int limit(int index) {
        return loads.readInt(index, Load.LIMIT.offset());
    }

    @Override
    public int open(int index) {
        return loads.readInt(index, Load.ACTIVE.offset());
    }

    @Override
    public void close() {
        loads.close();
    }
}
