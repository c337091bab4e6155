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
import java.util.Map;
import java.util.stream.IntStream;

/** Keeps the BPF programs of one test loaded for the next, because the verifier takes longer than most tests. */
final class SpareObjects {

    private static BpfObjects spare;
    private static int spareConnections;

    private SpareObjects() {}

    /** Returns the production BPF programs, loaded and with empty maps. */
    static synchronized BpfObjects take(int connections) {
        BpfObjects taken = spare;
        if (taken == null || spareConnections != connections) {
            return LoadedObjects.load(ObjectFiles.shipped(), new Sizes(connections, false, connections), Map.of());
        }
        spare = null;
        return taken;
    }

    static synchronized void keep(BpfObjects objects, int connections) {
        // Clear the expiry map first. Overwriting its element cancels the BPF timer stored there, which would otherwise
        // keep writing to the other maps.
        empty(objects.map(MapShape.EXPIRY));
        objects.maps().values().forEach(SpareObjects::empty);
        if (spare != null) {
            spare.close();
        }
        spare = objects;
        spareConnections = connections;
    }

    /** Zeroes an array, or removes all entries of another kind of map. */
    static void empty(BpfMap map) {
        int entries = map.info().maxEntries();
        if (map.info().type() == MapInfo.RINGBUF) {
            try (RingBuffer ring = new RingBuffer(map)) {
                ring.consume(_ -> {}, Integer.MAX_VALUE);
            }
        } else if ((map.info().flags() & MapInfo.MMAPABLE) != 0
                && !map.name().equals(MapShape.FLOWS)) { // the flow table has locks and cannot be mapped
            try (MappedArray memory = map.map()) {
                memory.values(entries).fill((byte) 0);
            }
        } else if (map.info().array()) {
            try (Arena arena = Arena.ofConfined()) {
                map.updateAll(
                        arena.allocateFrom(
                                ValueLayout.JAVA_INT,
                                IntStream.range(0, entries).toArray()),
                        arena.allocate((long) entries * map.valueSize(), 8),
                        entries);
            }
            // This is a program array or a map of maps. Such a map still lists its key after a delete, so a loop that
            // deletes until the map is empty would never end. Delete the only key once.
        } else if (entries == 1) {
            try (Arena arena = Arena.ofConfined()) {
                map.delete(Installation.number(0, arena));
            }
        } else {
            DataPath.deleteAll(map);
        }
    }
}
