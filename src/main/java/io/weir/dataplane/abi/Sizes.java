package io.weir.dataplane.abi;

import io.weir.model.Cluster;
import io.weir.model.Settings;
import java.util.Optional;

/**
 * Sizes the BPF maps. The flow table gets about three 64-byte slots for each allowed connection. An IPv4 flow uses one
 * slot, and an IPv6 flow uses two. The spare slots hold half-open flows and keep lookups short.
 *
 * @param totals whether to reserve traffic counters for all flows. If false, there is still room for up to 65,536
 *     flows, in case statistics are enabled later. Running out of counters is reported as {@code no_memory}
 * @param maxReplicas the maximum number of flows replicated from peers
 */
public record Sizes(int maxConnections, boolean totals, int maxReplicas) {

    private static final int SLOTS_PER_BUCKET = FlowAbi.FlowBucket.FLOWS.count();

    /** The number of buckets that are searched for one flow: {@code BUCKETS_TRIED} in {@code bpf/flow/table.h}. */
    public static final int BUCKETS_TRIED = 16;

    private static final int MIN_BUCKETS = 256;
    private static final int MIN_PORT_BUCKETS = 8192;
    private static final int RESERVED_TOTALS = 65536;

    /** Caps the size of the session persistence map, because each entry costs 16 bytes even while it is unused. */
    private static final int MAX_PERSISTENCE = 1 << 20;

    private static final int MIN_PERSISTENCE = 1 << 14;

    public Sizes {
        if (maxConnections < 1 || maxConnections > 100_000_000) {
            throw new IllegalArgumentException("the connection limit must be 1 to 100,000,000, not " + maxConnections);
        }
    }

    public Sizes(int maxConnections) {
        this(maxConnections, false, 0);
    }

    public static Sizes of(Settings settings) {
        Cluster cluster = settings.control().cluster();
        boolean replicates = cluster.enabled() && cluster.sync().conntrack();
        return new Sizes(
                settings.maxConnections(), settings.keepsStatistics(), replicates ? settings.maxConnections() : 0);
    }

    public int buckets() {
        long slots = 28L * maxConnections / 10 + 14L * maxReplicas / 10;
        long groups = Math.ceilDiv(slots, (long) SLOTS_PER_BUCKET * BUCKETS_TRIED);
        return Math.toIntExact(Math.max(MIN_BUCKETS, groups * BUCKETS_TRIED));
    }

    /**
     * Returns the number of buckets in the map of NAT source ports, which is resized along with the flow table. The map
     * has a minimum size, because even a node with few open connections can have many ports in TIME-WAIT.
     */
    public int portBuckets() {
        return Math.max(MIN_PORT_BUCKETS, buckets() / 2 * 7);
    }

    /** The flow count at or above which new UDP and DSR flows stay evictable, because they are easy to spoof. */
    public int highWatermark() {
        return maxConnections - maxConnections / 4;
    }

    public Optional<Integer> of(String map) {
        return switch (map) {
            case MapShape.FLOWS -> Optional.of(buckets());
            case MapShape.PERSISTENCE -> Optional.of(Math.clamp(maxConnections, MIN_PERSISTENCE, MAX_PERSISTENCE));
            case MapShape.ROUTE_MARKS -> Optional.of(buckets() << StoredFlow.SLOT_BITS);
            case MapShape.TOTALS -> Optional.of(totals ? maxConnections : Math.min(maxConnections, RESERVED_TOTALS));
            default -> Optional.empty();
        };
    }
}
