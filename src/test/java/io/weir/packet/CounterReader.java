// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Cpus;
import io.weir.stats.Reason;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Collections;
import java.util.EnumMap;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/** Reads the counters of the data path from its BPF maps. */
final class CounterReader {

    private final BpfObjects objects;
    private final DataPathTables tables;
    private final MemorySegment[] rawCounts = new MemorySegment[TargetArrays.COUNT];
    private final SortedMap<Integer, Map<Counters.Count, Long>> targetCounts = new TreeMap<>();
    private long cachedTotal;
    private Map<String, Long> cachedConnections = Map.of();

    CounterReader(BpfObjects objects, DataPathTables tables) {
        this.objects = objects;
        this.tables = tables;
    }

    Counters read() {
        Map<Reason, Long> reasons = new EnumMap<>(Reason.class);
        BpfMap verdicts = objects.map(MapShape.VERDICTS);
        Reason[] allReasons = Reason.values();
        verdicts.forEach((key, value) -> {
            long sum = sum(value, verdicts.cpuStride());
            if (sum != 0) {
                reasons.put(allReasons[key.get(JAVA_INT, 0)], sum);
            }
        });
        Map<Integer, Map<Counters.Count, Long>> targets = targetCounters();
        return new Counters(reasons, targets, connections(targets), tables.flowCount());
    }

    /**
     * Reads the counters of all targets. To save time, a target's counters are decoded only if their bytes have
     * changed.
     */
    private Map<Integer, Map<Counters.Count, Long>> targetCounters() {
        BpfMap map = objects.map(MapShape.TARGET_COUNTERS);
        TargetArrays.read(map, (value, target) -> {
            if (rawCounts[target] == null || value.mismatch(rawCounts[target]) >= 0) {
                rawCounts[target] = MemorySegment.ofArray(value.toArray(JAVA_LONG));
                Map<Counters.Count, Long> counts = counts(value, map.cpuStride());
                targetCounts.compute(target, (_, _) -> counts.isEmpty() ? null : Collections.unmodifiableMap(counts));
            }
        });
        return new TreeMap<>(targetCounts);
    }

    private static Map<Counters.Count, Long> counts(MemorySegment value, int stride) {
        Map<Counters.Count, Long> counts = new EnumMap<>(Counters.Count.class);
        for (Counters.Count count : Counters.Count.values()) {
            long sum = 0;
            for (int cpu = 0; cpu < Cpus.possible(); cpu++) {
                sum += count.field().get(value.asSlice((long) cpu * stride), count.index());
            }
            if (sum != 0) {
                counts.put(count, sum);
            }
        }
        return counts;
    }

    /**
     * Returns the number of connections opened so far for each pair of proxy and target. Reading the BPF map is slow,
     * so the result is cached until the total connection count in {@code targets} changes.
     */
    private Map<String, Long> connections(Map<Integer, Map<Counters.Count, Long>> targets) {
        long count = targets.values().stream()
                .mapToLong(counts -> counts.getOrDefault(Counters.Count.CONNECTIONS, 0L))
                .sum();
        if (count != cachedTotal) {
            cachedTotal = count;
            cachedConnections = readConnections();
        }
        return cachedConnections;
    }

    /** The number of active flows from a proxy to a target. */
    long activeFlows(int proxy, int target) {
        BpfMap map = objects.map(MapShape.CONNECTIONS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment key = TargetAbi.ConnectionKey.LAYOUT.allocate(arena);
            TargetAbi.ConnectionKey.PROXY.set(key, proxy);
            TargetAbi.ConnectionKey.TARGET.set(key, target);
            MemorySegment value = arena.allocate(map.valueSize(), 8);
            long active = 0;
            for (int cpu = 0; map.lookup(key, value) && cpu < Cpus.possible(); cpu++) {
                active += TargetAbi.ConnectionCounts.ACTIVE.get(value.asSlice((long) cpu * map.cpuStride()));
            }
            return active;
        }
    }

    private Map<String, Long> readConnections() {
        BpfMap map = objects.map(MapShape.CONNECTIONS);
        Map<String, Long> connections = new TreeMap<>();
        map.forEach((key, value) -> connections.put(
                TargetAbi.ConnectionKey.PROXY.get(key) + " to " + TargetAbi.ConnectionKey.TARGET.get(key),
                sum(value, map.cpuStride())));
        return connections;
    }

    private static long sum(MemorySegment value, int stride) {
        long sum = 0;
        for (int cpu = 0; cpu < Cpus.possible(); cpu++) {
            sum += value.get(JAVA_LONG, (long) cpu * stride);
        }
        return sum;
    }
}
