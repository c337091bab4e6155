package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.host.MapSets;
import io.weir.model.Flow;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;

/** Reads the flows from the BPF maps of the data path that an upgrade replaces. */
interface OldFlowReader {

    /** Visits the flows in all states, except for flows replicated from peers. */
    void forEach(Consumer<OldFlow> consumer);

    /** Visits the flows replicated from peers, each with its owner's index in the map {@code shadow_owners}. */
    void forEachReplica(ObjIntConsumer<OldFlow> consumer);

    /** Whether this flow is still established in the pre-upgrade maps. Returns true if that is unknown. */
    boolean contains(Flow.Peer client, Flow.Peer vip, int protocol);

    /** Returns an empty reader. Used if an upgrade keeps the old flow table, so that there are no flows to copy. */
    static OldFlowReader none() {
        return new PairedEntryReader(Map.of());
    }

    /** Chooses the reader for the old maps. Their names show which flow format they use. */
    static OldFlowReader of(MapSets.Opened source) {
        return source.maps().containsKey(MapShape.FLOWS)
                ? new FlowRecordReader(source)
                : new PairedEntryReader(source.maps());
    }
}
