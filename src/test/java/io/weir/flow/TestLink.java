package io.weir.flow;

import io.weir.model.NodeId;
import java.util.function.Predicate;

/**
 * A link without a network.
 *
 * @param road accepts a frame, or returns false if it is full
 */
record TestLink(NodeId peer, FlowKind holds, boolean readsCloseFlags, Predicate<byte[]> road) implements PeerLink {

    TestLink(NodeId peer, FlowKind holds, Predicate<byte[]> road) {
        this(peer, holds, holds == FlowKind.NEWEST, road);
    }

    TestLink(NodeId peer, boolean holdsSplices, Predicate<byte[]> road) {
        this(peer, holdsSplices ? FlowKind.NEWEST : FlowKind.PLAIN, road);
    }

    @Override
    public boolean offer(byte[] frame) {
        if (frame[0] > (readsCloseFlags ? 6 : 2 + holds.ordinal())) {
            throw new AssertionError(peer + " holds " + holds + ", and got a frame of version " + frame[0]);
        }
        return road.test(frame);
    }
}
