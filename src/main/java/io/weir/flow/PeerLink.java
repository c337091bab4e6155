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

    /** The newest kind of flow that the peer's version knows. It is not told of newer ones. */
    FlowKind holds();

    /** Whether the peer's version knows {@link CloseFlags}. Otherwise it gets flows without them. */
    boolean readsCloseFlags();

    /**
     * Queues a frame; never blocks.
     *
     * @return false if the queue is full
     */
    boolean offer(byte[] frame);
}
