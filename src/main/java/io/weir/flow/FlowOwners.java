package io.weir.flow;

import io.weir.model.NodeId;
import java.util.BitSet;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Tracks which nodes, including this one, forward a flow. Each peer's stream uses it to see the other nodes' flows.
 *
 * @param own this node's flow table
 * @param carried the index of this node's flows
 * @param givenUp receives each flow that this node gives up to a peer
 * @param sendOpened sends a flow to a peer as an open event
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

    /** The newest kind of flow that a peer supports. A peer without a link is assumed to have the newest version. */
    FlowKind heldBy(NodeId peer) {
        OutgoingStream stream = outgoing.get(peer);
        return stream == null ? FlowKind.NEWEST : stream.holds();
    }

    /** Whether the peer supports the kind of this node's own flow with the same addresses and ports. */
    boolean canHold(NodeId peer, FlowRecord flow) {
        return heldBy(peer).covers(carried.kindOf(flow));
    }

    /** The flow's bucket in this node's own index. */
    int ownBucket(FlowRecord flow) {
        return FlowFingerprint.bucket(carried.flows().of(flow));
    }

    /** Reports a flow as closed on this node, because a peer now owns it. */
    void giveUp(FlowRecord flow) {
        if (carried.contains(flow)) {
            givenUp.accept(flow);
        }
    }

    /** Resends this node's own flow after the peer has reported a close for the same addresses and ports. */
    void resend(NodeId peer, FlowRecord flow) {
        Optional.ofNullable(outgoing.get(peer))
                .ifPresent(stream -> own.find(flow).ifPresent(found -> sendOpened.accept(stream, found)));
    }

    /** Sends these buckets of this node's flows to a peer again. */
    void resend(NodeId peer, BitSet buckets) {
        Optional.ofNullable(outgoing.get(peer)).ifPresent(stream -> stream.resend(buckets));
    }

    /** Another node that reported this flow with the same target and splice. */
    Optional<NodeId> otherOwner(NodeId owner, FlowRecord flow) {
        return incoming.entrySet().stream()
                .filter(other -> !other.getKey().equals(owner)
                        && other.getValue().flows().containsAsIs(flow))
                .map(Map.Entry::getKey)
                .findFirst();
    }

    /** Requests the flow again from every other node that reported it, with any target. */
    void requestFromOthers(NodeId owner, FlowRecord flow) {
        incoming.forEach((other, stream) -> {
            if (!other.equals(owner)) {
                stream.flows().requestResend(flow);
            }
        });
    }
}
