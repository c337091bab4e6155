// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.LoadedObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MapInfo;
import io.weir.linux.bpf.MappedArray;
import io.weir.linux.bpf.RingBuffer;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/** Caches loaded BPF programs between tests, because the BPF verifier takes longer to run than most tests do. */
final class BpfObjectCache {

    /** The BPF maps for SNI routing. Clearing their 80 MB is slow, so it is done only if a test has used them. */
    private static final Set<String> SNI_MAPS =
            Set.of(MapShape.HELLO_SETS, MapShape.HELLOS, MapShape.ROUTE_MARKS, MapShape.TARGET_OPTIONS);

    /** Tests use only target indices below this number. */
    private static final int MAX_TARGETS = 256;

    /** The loaded BPF objects that no test is using, keyed by the connection capacity of their maps. */
    private static final Map<Integer, BpfObjects> CACHE = new HashMap<>();

    private BpfObjectCache() {}

    /** Returns the production BPF programs, loaded and with empty maps. */
    static synchronized BpfObjects acquire(int connections) {
        return CACHE.containsKey(connections)
                ? CACHE.remove(connections)
                : LoadedObjects.load(ObjectFiles.bundled(), new Sizes(connections, false, connections), Map.of());
    }

    static synchronized void release(BpfObjects objects, int connections, boolean usedSni) {
        // Clear the expiry map first. Overwriting its element cancels the BPF timer stored there, which would otherwise
        // keep writing to the other maps.
        clear(objects.map(MapShape.EXPIRY_STATE));
        objects.maps().forEach((name, map) -> {
            if (usedSni || !SNI_MAPS.contains(name)) {
                clear(map);
            }
        });
        Optional.ofNullable(CACHE.put(connections, objects)).ifPresent(BpfObjects::close);
    }

    /** Removes all entries from a BPF map. An array map is zeroed instead. */
    static void clear(BpfMap map) {
        int entries = map.info().maxEntries();
        if (map.info().type() == MapInfo.RINGBUF) {
            try (RingBuffer ring = new RingBuffer(map)) {
                ring.consume(_ -> {}, Integer.MAX_VALUE);
            }
        } else if ((map.info().flags() & MapInfo.MMAPABLE) != 0
                && !map.name().equals(MapShape.FLOWS)) { // the flow table does not support mmap
            try (MappedArray memory = map.map()) {
                memory.values(entries).fill((byte) 0);
            }
        } else if (map.info().isArray()) {
            try (Arena arena = Arena.ofConfined()) {
                int[] indices = usedIndices(map).toArray();
                map.updateAll(
                        arena.allocateFrom(ValueLayout.JAVA_INT, indices),
                        arena.allocate((long) indices.length * map.valueSize(), 8),
                        indices.length);
            }
        } else if (entries == 1) {
            // Clear a program array or a map of maps by deleting its only key, 0.
            try (Arena arena = Arena.ofConfined()) {
                map.delete(SetupWriter.intSegment(0, arena));
            }
        } else {
            DataPathTables.deleteAll(map);
        }
    }

    /**
     * Returns the indices of the array elements that tests can change. Only these elements are cleared, because zeroing
     * a whole large array takes longer than most tests.
     */
    static IntStream usedIndices(BpfMap array) {
        return switch (array.name()) {
            case MapShape.TARGETS, MapShape.TARGET_COUNTERS, MapShape.TARGET_LIMITS -> IntStream.range(0, MAX_TARGETS);
            case MapShape.TURNS -> // see round_robin_counter in bpf/select/pool.h
                IntStream.of(Setup.PROXY, Setup.OTHER_PROXY)
                        .flatMap(proxy -> IntStream.range(0, 2 * Setup.GROUPS).map(table -> proxy * 4099 + table));
            default -> IntStream.range(0, array.info().maxEntries());
        };
    }
}
