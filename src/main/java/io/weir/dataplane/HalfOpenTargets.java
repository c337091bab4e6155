package io.weir.dataplane;

import io.weir.libbpf.BpfMap;
import io.weir.stats.DataPathCounts.Place;
import java.util.HashMap;
import java.util.Map;

/**
 * The number of half-open flows of each target. They do not count as active, but may last as long: an unanswered datagram
 * waits for the UDP timeout, and a guest for that of established flows. The data path counts those of a target. Those of one
 * proxy take a walk over the table, at most once a second. For one thread.
 */
final class HalfOpenTargets {

    private static final long FRESH_NANOS = 1_000_000_000L;

    private final BpfMap table;
    private final Counters counters;
    private Map<Place, Long> flows = Map.of();
    private long readAt = System.nanoTime() - FRESH_NANOS;

    HalfOpenTargets(BpfMap table, Counters counters) {
        this.table = table;
        this.counters = counters;
    }

    /**
     * The number for one target. Call this before reading the active flows: a flow changes from half-open to active and
     * never back, so no flow is missed.
     */
    long on(int target) {
        return counters.halfOpen(target);
    }

    /** The same for one proxy, at most a second old. */
    long on(int proxy, int target) {
        if (on(target) == 0) {
            return 0;
        }
        if (System.nanoTime() - readAt >= FRESH_NANOS) {
            readAt = System.nanoTime();
            flows = read();
        }
        return flows.getOrDefault(new Place(proxy, target), 0L);
    }

    private Map<Place, Long> read() {
        Map<Place, Long> found = new HashMap<>();
        FlowTable.walkRecords(table, stored -> {
            if (stored.state().isHalfOpen()) {
                int target = stored.getInt(FlowAbi.Flow.TARGET);
                found.merge(new Place(stored.proxy(), target), 1L, Long::sum);
            }
            return true;
        });
        return found;
    }
}
