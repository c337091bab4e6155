package io.weir.flow;

import io.weir.model.NodeId;

/** A flow replication link to one peer. Queued frames arrive intact and in order, unless the link goes down. */
public interface PeerLink {

    int MAX_FRAME = 65_536;

    NodeId peer();

    /** Returns the newest {@link FlowKind} that the peer's version supports. Flows of newer kinds are not sent. */
    FlowKind newestKind();

    /** Whether the peer's version can read a flow's FIN and RST flags. If not, flows are sent without the flags. */
    boolean readsCloseFlags();

    /** Queues a frame without blocking. Returns false if the queue is full. */
    boolean offer(byte[] frame);
}
