package io.weir.flow;

import java.util.Optional;
import java.util.function.Consumer;

/** The confirmed flows in this node's data path. Called by one thread. */
public interface OwnFlows {

    /** Starts a walk over all flows. */
    Walk walk();

    /** The current flow with the same protocol, client and VIP, regardless of its target. */
    Optional<FlowRecord> find(FlowRecord flow);

    /** Requests endpoint probes for all idle TCP flows, to close those that have ended through another node. Does not wait. */
    void probeIdle();

    long count();

    /**
     * The number of flow events lost to a full ring buffer since the data path was loaded. When it rises, all flows
     * must be sent again.
     */
    long lost();

    /**
     * The id of the flow table. It changes when the table is recreated, as after a reboot, but not when only the
     * process restarts. A peer uses it to tell whether flows that are no longer reported have ended or were lost.
     */
    long table();

    /**
     * A walk over the table in batches (slices), so that changes can be sent in between. A flow that is open during the
     * whole walk is seen at least once; one that opens or closes meanwhile may be missed.
     */
    interface Walk extends AutoCloseable {

        /**
         * Passes the next slice of at most a few thousand flows to the consumer, in their current state.
         *
         * @return whether more slices follow
         */
        boolean next(Consumer<FlowRecord> consumer);

        @Override
        void close();
    }
}
