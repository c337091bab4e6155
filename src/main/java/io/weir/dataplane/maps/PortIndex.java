// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.Layout;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.Sizes;
import io.weir.linux.bpf.BpfMap;
import java.util.Map;

/**
 * The BPF map from NAT source ports to flows, and its cache. Both point into the flow table, so they must be replaced
 * together with it. See {@code port_index.h} and {@code reply_cache.h} in {@code bpf/flow}.
 */
public final class PortIndex {

    public static final int SET_BYTES = Layout.of("port_set").size();

    private PortIndex() {}

    /** Whether the port index exists. Reads only the map's id, because opening the map needs {@code CAP_SYS_ADMIN}. */
    public static boolean exists(Map<String, BpfMap> maps) {
        BpfMap outerMap = maps.get(MapShape.PORT_INDEX);
        // Looking up a map of maps returns the inner map's id, or 0 if there is none.
        return outerMap != null && outerMap.get(0).get(JAVA_INT, 0) != 0;
    }

    /** Returns the kernel memory that the index and its cache need. */
    public static long bytes(Sizes sizes) {
        return (long) SET_BYTES * sizes.portBuckets() + (long) Long.BYTES * FlowAbi.REPLY_CACHE_ELEMENTS;
    }

    public static void create(BpfObjects objects, Sizes sizes) {
        if (!exists(objects.maps())) {
            try (BpfMap index = BpfMap.innerArray("port_sets", SET_BYTES, sizes.portBuckets());
                    BpfMap cache = BpfMap.array("reply_ids", Long.BYTES, FlowAbi.REPLY_CACHE_ELEMENTS, 0)) {
                // Install the cache first, so that a crash cannot leave an index without a cache.
                objects.map(MapShape.REPLY_CACHE).put(0, BpfMap.word(cache.descriptor()));
                objects.map(MapShape.PORT_INDEX).put(0, BpfMap.word(index.descriptor()));
            }
        }
        try (SettingsTable table = new SettingsTable(objects.map(MapShape.SETTINGS))) {
            table.writePortBuckets(sizes.portBuckets());
        }
    }
}
