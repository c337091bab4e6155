package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowBuckets;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Optional;
import java.util.function.Predicate;

/** Finds a record in the flow table by its client and VIP. Not thread-safe. */
public final class FlowLookup {

    private final BpfMap table;
    private final FlowBuckets buckets;
    private final MemorySegment key;
    private final MemorySegment bucket;
    private final StoredFlow record = new StoredFlow();

    /** @param arena holds the buffers, and must outlive this object */
    public FlowLookup(BpfMaps maps, Arena arena) {
        this.table = maps.map(MapShape.FLOWS);
        this.key = arena.allocate(ValueLayout.JAVA_INT);
        this.bucket = FlowAbi.FlowBucket.LAYOUT.allocate(arena);
        MemorySegment settings = maps.map(MapShape.SETTINGS).firstValue(arena);
        this.buckets =
                new FlowBuckets(NodeAbi.Settings.BUCKETS.getInt(settings), NodeAbi.Settings.TABLE_KEY.get(settings));
    }

    /** Looks up a flow. The next call overwrites the returned record. */
    public Optional<StoredFlow> find(Flow.Peer client, Flow.Peer vip, Protocol protocol, Predicate<StoredFlow> filter) {
        // Compare the client port first, because that rules out most records without allocating an object.
        Predicate<StoredFlow> isMismatch = stored -> stored.clientPort() != client.port()
                || stored.protocol() != protocol.number()
                || !stored.client().equals(client)
                || !stored.vip().equals(vip)
                || !filter.test(stored);
        int homeBucket = buckets.bucket(client, protocol.number());
        for (int probe = 0; probe < Sizes.BUCKETS_TRIED; probe++) {
            key.set(ValueLayout.JAVA_INT, 0, homeBucket ^ probe);
            if (!table.lookup(key, bucket)) {
                break;
            }
            if (!record.forEach(key, bucket, isMismatch)) {
                return Optional.of(record);
            }
            if (FlowAbi.FlowBucket.OVERFLOWED.get(bucket) == 0) {
                break;
            }
        }
        return Optional.empty();
    }
}
