package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.libbpf.BpfMap;
import io.weir.model.Flow;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Optional;

/** Reads packets and bytes of flows, which are kept by the flows' places in their table. For one thread. */
public final class FlowTotals {

    private final BpfMap totals;
    private final MemorySegment key;
    private final MemorySegment counted;

    /** @param arena closed after this */
    public FlowTotals(BpfMap totals, Arena arena) {
        this.totals = totals;
        this.key = arena.allocate(ValueLayout.JAVA_INT);
        this.counted = FlowAbi.FlowTotals.LAYOUT.allocate(arena);
    }

    /** Empty if none are kept of this flow. */
    public Optional<Flow.Totals> of(StoredFlow flow) {
        key.set(ValueLayout.JAVA_INT, 0, flow.place());
        if (!totals.lookup(key, counted)) {
            return Optional.empty();
        }
        return Optional.of(new Flow.Totals(
                FlowAbi.FlowTotals.PACKETS.get(counted, FlowAbi.DIRECTION_FORWARD),
                FlowAbi.FlowTotals.BYTES.get(counted, FlowAbi.DIRECTION_FORWARD),
                FlowAbi.FlowTotals.PACKETS.get(counted, FlowAbi.DIRECTION_REPLY),
                FlowAbi.FlowTotals.BYTES.get(counted, FlowAbi.DIRECTION_REPLY)));
    }
}
