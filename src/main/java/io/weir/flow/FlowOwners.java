package io.weir.flow;

import io.weir.model.NodeId;
import java.util.BitSet;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Tracks which nodes, including this one, forward each flow.
 *
 * @param givenUp called when a peer takes over one of this node's flows
 * @param sendOpened tells a peer that a flow is open on this node
 */
record FlowOwners(
        OwnFlows own,
        OwnFlowIndex index,
        Map<NodeId, OutgoingStream> outgoing,
        Map<NodeId, IncomingStream> incoming,
        Consumer<FlowRecord> givenUp,
        BiConsumer<OutgoingStream, FlowRecord> sendOpened) {

    boolean isOwn(FlowRecord flow) {
        return index.contains(flow);
    }

    /** Returns the newest {@link FlowKind} that a peer supports. A disconnected peer is assumed to support all. */
    FlowKind heldBy(NodeId peer) {
        OutgoingStream stream = outgoing.get(peer);
        return stream == null ? FlowKind.NEWEST : stream.holds();
    }

    /** Whether the peer supports the features that this flow uses on this node, such as source NAT. */
    boolean canHold(NodeId peer, FlowRecord flow) {
        return heldBy(peer).covers(index.kindOf(flow));
    }

    /** Returns the flow's hash bucket on this node. Buckets differ between nodes, as each has its own hash key. */
    int ownBucket(FlowRecord flow) {
        return FlowFingerprint.bucket(index.flows().of(flow));
    }

    /** Reports this node's own flow as closed, because a peer has taken the flow over. */
    void giveUp(FlowRecord flow) {
        if (index.contains(flow)) {
            givenUp.accept(flow);
        }
    }

    /** Resends a flow that the peer has reported as closed, but that this node still forwards. */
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
