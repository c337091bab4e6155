package io.weir.dataplane.abi;

import io.weir.model.Cluster;
import io.weir.model.Settings;
import java.util.Map;
import java.util.Optional;

/**
 * The sizes of the flow table and its totals. A record takes 64 bytes, one of IPv6 128. The table has room for more than
 * there are connections: when all are IPv4, they fill a third of it, so that nearly every one stands where it is looked for
 * first; when all are IPv6, two thirds. The rest is for half-open flows.
 *
 * @param maxConnections of this node
 * @param totals whether packets and bytes of every flow are kept from the start; if not, a later wish for them is
 *     served for the first so many flows, and the others are counted under {@code no_memory}
 * @param shadows flows of peers held ready
 */
public record Sizes(int maxConnections, boolean totals, int shadows) {

    private static final int WAYS = FlowAbi.FlowBucket.FLOWS.count();

    /** A flow stands in one of so many buckets: {@code BUCKETS_TRIED} of {@code bpf/flow/table.h}. */
    public static final int NEIGHBOURS = 16;

    private static final int MIN_BUCKETS = 256;
    private static final int MIN_PORT_SETS = 8192;
    private static final int TOTALS_LATER = 65536;

    /** Of stored clients. A node without any still pays 16 bytes for each that it could have. */
    private static final int MAX_STORED = 1 << 20;

    private static final int MIN_STORED = 1 << 14;

    public Sizes {
        if (maxConnections < 1 || maxConnections > 100_000_000) {
            throw new IllegalArgumentException("connections are 1 to 100,000,000, not " + maxConnections);
        }
    }

    /** Without totals and peers. */
    public Sizes(int maxConnections) {
        this(maxConnections, false);
    }

    /** Without peers. */
    public Sizes(int maxConnections, boolean totals) {
        this(maxConnections, totals, 0);
    }

    /** The sizes for these settings. */
    public static Sizes of(Settings settings) {
        Cluster cluster = settings.control().cluster();
        boolean shadows = cluster.enabled() && cluster.sync().conntrack();
        return new Sizes(
                settings.maxConnections(), settings.keepsStatistics(), shadows ? settings.maxConnections() : 0);
    }

    /** Buckets of the flow table. */
    public int buckets() {
        long places = 28L * maxConnections / 10 + 14L * shadows / 10;
        long groups = Math.ceilDiv(places, (long) WAYS * NEIGHBOURS);
        return Math.toIntExact(Math.max(MIN_BUCKETS, groups * NEIGHBOURS));
    }

    /** Sets of the index of source ports. They follow from the buckets, because the index stays with its table. One busy target's TIME-WAIT fits in. */
    public int portSets() {
        return Math.max(MIN_PORT_SETS, buckets() / 2 * 7);
    }

    /** The number of confirmed flows above which only proven ones are added: three quarters of the connections. */
    public int highWatermark() {
        return maxConnections - maxConnections / 4;
    }

    /** max_entries of a map that depends on the connections; empty for the others. */
    public Optional<Integer> of(String map) {
        return Optional.ofNullable(Map.of(
                        MapShape.FLOWS,
                        buckets(),
                        MapShape.PERSISTENCE,
                        Math.clamp(maxConnections, MIN_STORED, MAX_STORED),
                        MapShape.ROUTE_MARKS,
                        buckets() << StoredFlow.WAY_BITS,
                        MapShape.TOTALS,
                        totals ? maxConnections : Math.min(maxConnections, TOTALS_LATER))
                .get(map));
    }
}
