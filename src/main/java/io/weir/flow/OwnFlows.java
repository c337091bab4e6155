package io.weir.flow;

import java.util.Optional;
import java.util.function.Consumer;

/** Access to the established flows in this node's data path. Only one thread may call it. */
public interface OwnFlows {

    Scan scan();

    /** Looks up the flow with the same protocol, client and VIP as the given one. Its target may differ. */
    Optional<FlowRecord> find(FlowRecord flow);

    /**
     * Starts sending probes to the endpoints of all idle TCP flows, and does not wait for the replies. The probes
     * detect connections whose FIN or RST passed through another node.
     */
    void probeIdle();

    long count();

    /**
     * Returns the number of flow events that were lost to a full ring buffer since the data path was loaded. Whenever
     * this number rises, all flows must be sent to the peers again.
     */
    long lostEvents();

    /**
     * Returns the id of the flow table. The id changes when the table is recreated, as after a reboot, but not when
     * only the process restarts. Peers use the id to find out why this node no longer reports a flow. If the id is
     * unchanged, the flow has ended. If the id is new, the flow was lost together with the old table.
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
