package io.weir.flow;

import io.weir.model.NodeId;
import java.util.BitSet;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Tracks which nodes, including this one, forward each flow. When a peer reports a flow, this node can then find out
 * whether another node also forwards that flow.
 *
 * @param own this node's flow table
 * @param carried an index of the flows that this node forwards
 * @param givenUp called when a peer takes over one of this node's flows
 * @param sendOpened tells a peer that a flow is open on this node
 */
record FlowOwners(
        OwnFlows own,
        OwnFlowIndex carried,
        Map<NodeId, OutgoingStream> outgoing,
        Map<NodeId, IncomingStream> incoming,
        Consumer<FlowRecord> givenUp,
        BiConsumer<OutgoingStream, FlowRecord> sendOpened) {

    boolean isOwn(FlowRecord flow) {
        return carried.contains(flow);
    }

    /**
     * Returns the newest feature ({@link FlowKind}) that a peer's Weir version supports. A disconnected peer is assumed
     * to support all features.
     */
    FlowKind heldBy(NodeId peer) {
        OutgoingStream stream = outgoing.get(peer);
        return stream == null ? FlowKind.NEWEST : stream.holds();
    }

    /** Whether the peer supports the features that this flow uses on this node, such as source NAT. */
    boolean canHold(NodeId peer, FlowRecord flow) {
        return heldBy(peer).covers(carried.kindOf(flow));
    }

    /** Returns the flow's hash bucket on this node. Buckets differ between nodes, as each has its own hash key. */
    int ownBucket(FlowRecord flow) {
        return FlowFingerprint.bucket(carried.flows().of(flow));
    }

    /** Reports this node's own flow as closed, because a peer has taken the flow over. */
    void giveUp(FlowRecord flow) {
        if (carried.contains(flow)) {
            givenUp.accept(flow);
        }
    }

    /**
     * Sends a flow to a peer again. This is needed if the peer reports that the flow is closed, but this node still
     * forwards the flow.
     */
    void resend(NodeId peer, FlowRecord flow) {
        Optional.ofNullable(outgoing.get(peer))
                .ifPresent(stream -> own.find(flow).ifPresent(found -> sendOpened.accept(stream, found)));
    }

    /** Schedules this node's flows in these hash buckets to be sent to a peer again. */
    void resend(NodeId peer, BitSet buckets) {
        Optional.ofNullable(outgoing.get(peer)).ifPresent(stream -> stream.resend(buckets));
    }

    /** Finds a peer other than {@code owner} that has reported exactly this flow, with the same target. */
    Optional<NodeId> otherOwner(NodeId owner, FlowRecord flow) {
        return incoming.entrySet().stream()
                .filter(other -> !other.getKey().equals(owner)
                        && other.getValue().flows().containsAsIs(flow))
                .map(Map.Entry::getKey)
                .findFirst();
    }

    /** Asks each peer except {@code owner} to resend its own version of this flow, if it has one. */
    void requestFromOthers(NodeId owner, FlowRecord flow) {
        incoming.forEach((other, stream) -> {
            if (!other.equals(owner)) {
                stream.flows().requestResend(flow);
            }
        });
    }
}
