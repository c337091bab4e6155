package io.weir.flow;

import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;

/** Access to the established flows in this node's data path. Only one thread may call it. */
public interface OwnFlows {

    Scan scan();

    /** Looks up the flow with the same protocol, client and VIP as the given one. Its target may differ. */
    Optional<FlowRecord> find(FlowRecord flow);

    /**
     * Starts sending keepalive probes on idle TCP flows, to find those that have closed.
     *
     * @param minAge the time since the event that calls for the probes; younger flows are skipped
     */
    void probeIdle(Duration minAge);

    /** Returns an upper bound for the number of flows. It includes recently closed flows, but no replicas. */
    long count();

    /**
     * Returns the number of flow events that were lost to a full ring buffer since the data path was loaded. Whenever
     * this number rises, all flows must be sent to the peers again.
     */
    long lostEvents();

    /**
     * Returns the flow table's id, which changes only when the table is recreated. A new id tells the peers that this
     * node has lost its flows.
     */
    long tableId();

    /**
     * A scan of the flow table in batches, so that flow events can be sent in between. A flow that is open during the
     * whole scan is seen at least once. A flow that opens or closes during the scan may be missed.
     */
    interface Scan extends AutoCloseable {

        /** Passes the next batch of up to a few thousand flows to the consumer. Returns whether more batches follow. */
        boolean next(Consumer<FlowRecord> consumer);

        @Override
        void close();
    }
}
