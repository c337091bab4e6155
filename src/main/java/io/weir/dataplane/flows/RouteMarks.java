package io.weir.dataplane.flows;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_LONG_UNALIGNED;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowBuckets;
import io.weir.dataplane.abi.HelloAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Protocol;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;

/** Reads the map that records each flow's SNI route. See {@code bpf/sni/route_mark.h}. Not thread-safe. */
public final class RouteMarks {

    private final BpfMap marks;
    private final Map<Long, String> names = new HashMap<>();
    private final MemorySegment flowIndex;
    private final MemorySegment mark;

    /** Takes a snapshot of the server names in {@code routes}. The arena must outlive this object. */
    RouteMarks(BpfMap marks, BpfMap routes, Arena arena) {
        this.marks = marks;
        this.flowIndex = arena.allocate(JAVA_INT);
        this.mark = arena.allocate(JAVA_LONG);
        routes.forEach((key, _) -> names.put(hash(key), key.getString(HelloAbi.SniKey.NAME.offset())));
    }

    /** Returns a flow's SNI route. Empty if the route was removed, or if the flow began on another node. */
    Optional<String> of(StoredFlow flow) {
        flowIndex.set(JAVA_INT, 0, flow.index());
        return flow.splice()
                .filter(_ -> marks.lookup(flowIndex, mark))
                .map(splice -> names.get(mark.get(JAVA_LONG, 0) ^ Integer.toUnsignedLong(splice.offset())));
    }

    /** Copies the flows' SNI routes from the old BPF maps to the new ones. The flows must already have been copied. */
    public static void copy(Map<String, BpfMap> oldMaps, BpfObjects objects) {
        BpfMap from = oldMaps.get(MapShape.ROUTE_MARKS);
        BpfMap to = objects.maps().get(MapShape.ROUTE_MARKS);
        if (from == null || to == null || from.info().id() == to.info().id()) {
            return;
        }
        try (Arena arena = Arena.ofConfined()) {
            FlowLookup table = new FlowLookup(objects, arena);
            MemorySegment flowIndex = arena.allocate(JAVA_INT);
            MemorySegment mark = arena.allocate(JAVA_LONG);
            FlowTable.walkRecords(Objects.requireNonNull(oldMaps.get(MapShape.FLOWS)), flow -> {
                flowIndex.set(JAVA_INT, 0, flow.index());
                if (flow.splice().isPresent() && from.lookup(flowIndex, mark) && mark.get(JAVA_LONG, 0) != 0) {
                    // Find this flow's copy in the new table. A newer connection may have the same addresses and ports,
                    // so also compare the TCP sequence offsets, which splice() returns.
                    Predicate<StoredFlow> isCopy = other -> other.splice().equals(flow.splice());
                    table.find(flow.client(), flow.vip(), Protocol.TCP, isCopy).ifPresent(copy -> {
                        flowIndex.set(JAVA_INT, 0, copy.index());
                        to.update(flowIndex, mark);
                    });
                }
                return true;
            });
        }
    }

    static long hash(MemorySegment key) {
        Field name = HelloAbi.SniKey.NAME;
        long hash = 0;
        for (long offset = 0; offset < name.count(); offset += Long.BYTES) {
            hash = FlowBuckets.mix(hash, key.get(JAVA_LONG_UNALIGNED, name.offset() + offset));
        }
        return hash;
    }
}
