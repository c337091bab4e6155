package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Flow;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Optional;

/** Reads per-flow packet and byte counts from a BPF map. Not thread-safe. */
public final class FlowTotals {

    private static final int RECENT_BYTES_BITS = 22;

    private final BpfMap totals;
    private final MemorySegment key;
    private final MemorySegment value;

    /** @param arena holds the buffers, and must outlive this object */
    public FlowTotals(BpfMap totals, Arena arena) {
        this.totals = totals;
        this.key = arena.allocate(ValueLayout.JAVA_INT);
        this.value = FlowAbi.FlowTotals.LAYOUT.allocate(arena);
    }

    public Optional<Flow.Totals> of(StoredFlow flow) {
        return of(flow, flow.state().isConfirmed() ? flow.get(FlowAbi.Flow.RECENT_TOTALS) : 0);
    }

    /**
     * Returns a flow's packet and byte counts. The data path keeps small counters in the flow record, and adds them to
     * the map {@code totals} before they overflow (see bpf/flow/totals.h). This method sums both parts.
     *
     * @param recent the counters from the flow record
     */
    public Optional<Flow.Totals> of(StoredFlow flow, long recent) {
        key.set(ValueLayout.JAVA_INT, 0, flow.index());
        if (!totals.lookup(key, value)) {
            if (recent == 0) {
                return Optional.empty();
            }
            value.fill((byte) 0);
        }
        return Optional.of(new Flow.Totals(
                packets(recent, FlowAbi.DIRECTION_FORWARD),
                bytes(recent, FlowAbi.DIRECTION_FORWARD),
                packets(recent, FlowAbi.DIRECTION_REPLY),
                bytes(recent, FlowAbi.DIRECTION_REPLY)));
    }

    private long packets(long recent, int direction) {
        return FlowAbi.FlowTotals.PACKETS.get(value, direction) + (half(recent, direction) >>> RECENT_BYTES_BITS);
    }

    private long bytes(long recent, int direction) {
        return FlowAbi.FlowTotals.BYTES.get(value, direction) + half(recent, direction) % (1 << RECENT_BYTES_BITS);
    }

    private static long half(long recent, int direction) {
        return Integer.toUnsignedLong((int) (recent >>> Integer.SIZE * direction));
    }
}
