package io.weir.flow;

import io.weir.model.NodeId;

/** A flow replication link to one peer. Accepted frames arrive complete and in order, or the link goes down. */
public interface PeerLink {

    /** The maximum frame size, in bytes. */
    int MAX_FRAME = 65_536;

    NodeId peer();

    /** The newest kind of flow that the peer's version supports. Newer kinds are not sent to it. */
    FlowKind holds();

    /** Whether the peer's version supports {@link CloseFlags}. If not, flows are sent without them. */
    boolean readsCloseFlags();

    /** Queues a frame without blocking. Returns false if the queue is full. */
    boolean offer(byte[] frame);
}
