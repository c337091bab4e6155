package io.weir.flow;

import io.weir.model.NodeId;
import java.util.function.Predicate;

/**
 * An in-memory replication link to a peer, for tests.
 *
 * @param transport accepts a frame, or returns false if its queue is full
 */
record TestLink(NodeId peer, FlowKind newestKind, boolean readsCloseFlags, Predicate<byte[]> transport)
        implements PeerLink {

    TestLink(NodeId peer, FlowKind holds, Predicate<byte[]> transport) {
        this(peer, holds, holds == FlowKind.NEWEST, transport);
    }

    TestLink(NodeId peer, boolean supportsSplices, Predicate<byte[]> transport) {
        this(peer, supportsSplices ? FlowKind.NEWEST : FlowKind.PLAIN, transport);
    }

    @Override
    public boolean offer(byte[] frame) {
        if (frame[0]
                > (newestKind.covers(FlowKind.CROSS_FAMILY) ? 7 : readsCloseFlags ? 6 : 2 + newestKind.ordinal())) {
            throw new AssertionError(peer + " supports " + newestKind + ", but got a frame of version " + frame[0]);
        }
        return transport.test(frame);
    }
}
