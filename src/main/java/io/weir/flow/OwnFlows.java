package io.weir.flow;

import java.util.Optional;
import java.util.function.Consumer;

/** Port: the confirmed flows of this node's own data path. Called by one thread. */
public interface OwnFlows {

    /** Starts a walk over all flows. */
    Walk walk();

    /** The present flow with the same protocol, client and VIP, whatever its target. */
    Optional<FlowRecord> find(FlowRecord flow);

    /** Requests endpoint probes for all idle TCP flows, to close those that have ended through another node. Does not wait. */
    void probeIdle();

    /** Number of flows. */
    long count();

    /**
     * Flow events that were lost since the data path was loaded, because the ring buffer was full. Never falls. When it
     * rises, all flows must be sent again.
     */
    long lost();

    /**
     * Identifies the flow table. The number changes when the table is created anew, as after a reboot, and stays when
     * only the process restarts and finds its flows again. It tells peers whether flows that are missing now have ended
     * or were lost.
     */
    long table();

    /**
     * A walk in slices, so that changes can be sent in between. A flow that is open during the whole walk is seen at
     * least once; one that opens or closes meanwhile may be missed.
     */
    interface Walk extends AutoCloseable {

        /**
         * Passes the next slice to the consumer: at most some thousand flows, in their current state.
         *
         * @return whether more slices follow
         */
        boolean next(Consumer<FlowRecord> consumer);

        @Override
        void close();
    }
}
