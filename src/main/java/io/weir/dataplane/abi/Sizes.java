package io.weir.dataplane.abi;

import io.weir.model.Cluster;
import io.weir.model.Settings;
import java.util.Optional;

/**
 * Computes the sizes of the BPF maps. The flow table has about three slots per connection, because an IPv6 flow
 * occupies two slots and half-open flows need room too. Spare slots also keep lookups short.
 *
 * @param totals true to reserve traffic counters for every flow, false for at most 65,536
 * @param maxReplicas the maximum number of flows replicated from peers
 */
public record Sizes(int maxConnections, boolean totals, int maxReplicas) {

    private static final int SLOTS_PER_BUCKET = FlowAbi.FlowBucket.FLOWS.count();

    /** The number of buckets that are searched for one flow: {@code BUCKETS_TRIED} in {@code bpf/flow/table.h}. */
    public static final int BUCKETS_TRIED = 16;

    private static final int MIN_BUCKETS = 256;
    private static final int MIN_PORT_BUCKETS = 8192;

    /** With statistics off, reserve traffic counters for this many flows, in case statistics are enabled later. */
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

    /** The bucket count of the NAT port map. The minimum leaves room for ports that are still in TIME-WAIT. */
    public int portBuckets() {
        return Math.max(MIN_PORT_BUCKETS, buckets() / 2 * 7);
    }

    /** The number of flows at which the table counts as nearly full. */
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
