package io.weir.flow;

import io.weir.model.NodeId;

/**
 * Port: a link to one peer for flow replication only. Accepted frames arrive complete and in order, or the link goes
 * down.
 */
public interface PeerLink {

    /** The longest frame, in bytes. */
    int MAX_FRAME = 65_536;

    NodeId peer();

    /** Whether the peer's version knows spliced flows. If not, it is told of the others alone. */
    boolean holdsSplices();

    /**
     * Queues a frame; never blocks.
     *
     * @return false if the queue is full
     */
    boolean offer(byte[] frame);
}
