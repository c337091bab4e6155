package io.weir.flow;

import io.weir.model.NodeId;
import java.util.Map;
import java.util.Optional;

/** Tracks which nodes forward each flow, and reports the events of this node's own flows to the peers. */
record FlowOwners(
        OwnFlows own,
        Replicas replicas,
        OwnFlowIndex index,
        Map<NodeId, OutgoingStream> outgoing,
        Map<NodeId, IncomingStream> incoming) {

    IncomingStream incoming(NodeId peer) {
        return incoming.computeIfAbsent(peer, _ -> new IncomingStream(peer, this, reply -> send(peer, reply)));
    }

    Optional<OutgoingStream> outgoing(NodeId peer) {
        return Optional.ofNullable(outgoing.get(peer));
    }

    private void send(NodeId peer, FlowFrame.Reply reply) {
        outgoing(peer).ifPresent(stream -> stream.link.offer(FlowFrameWriter.write(reply)));
    }

    /** Tells the peers that a flow has opened or closed. {@code eventAt} is the time of the data path's event. */
    void onChange(boolean open, FlowRecord flow, long eventAt, long now) {
        if (outgoing.isEmpty()) {
            return;
        }
        closeReplaced(flow, eventAt, now);
        index.update(open, flow);
        for (OutgoingStream peer : outgoing.values()) {
            peer.sendChange(open, flow, eventAt, now);
        }
    }

    /** Tells the peers that a flow has seen a FIN or RST. */
    void closeFlagsChanged(FlowRecord flow, long eventAt, long now) {
        // This event can arrive after the flow was deleted. Ignore it then, or the peers would recreate the flow.
        if (index.containsExact(flow)) {
            for (OutgoingStream peer : outgoing.values()) {
                if (peer.link.readsCloseFlags()) {
                    peer.sendChange(true, flow, eventAt, now);
                }
            }
        }
    }

    /**
     * Keeps a peer with an older Weir version from holding a stale flow:
     * <ol>
     * <li>The peer stores a copy of flow A.
     * <li>On this node, flow B replaces A. Normally, sending B would overwrite the peer's copy too.
     * <li>But the peer does not support B's {@link FlowKind}. So this method sends a close event for A instead.
     * </ol>
     */
    private void closeReplaced(FlowRecord flow, long eventAt, long now) {
        if (flow.kind() != FlowKind.PLAIN && index.contains(flow)) {
            FlowKind oldKind = index.kindOf(flow);
            FlowRecord plain = new FlowRecord(
                    flow.protocol(), flow.client(), flow.vip(), flow.target(), flow.proxy(), flow.age(), flow.idle());
            outgoing.values().stream()
                    .filter(peer -> peer.link.newestKind().covers(oldKind)
                            && !peer.link.newestKind().covers(flow.kind()))
                    .forEach(peer -> peer.sendChange(false, plain, eventAt, now));
        }
    }

    boolean isOwn(FlowRecord flow) {
        return index.contains(flow);
    }

    /** Returns the most advanced {@link FlowKind} that a peer supports. Assumes NEWEST for an unconnected peer. */
    FlowKind newestKindOf(NodeId peer) {
        OutgoingStream stream = outgoing.get(peer);
        return stream == null ? FlowKind.NEWEST : stream.link.newestKind();
    }

    boolean supports(NodeId peer, FlowRecord flow) {
        return newestKindOf(peer).covers(index.kindOf(flow));
    }

    /** Returns the flow's hash bucket under this node's hash key. Each node has a different key. */
    int ownBucket(FlowRecord flow) {
        return FlowFingerprint.bucket(index.fingerprint(flow));
    }

    /** Reports this node's own flow as closed, because a peer has taken the flow over. */
    void release(FlowRecord flow, long now) {
        if (index.contains(flow)) {
            onChange(false, flow, now, now);
        }
    }

    /** Resends a flow that the peer has reported as closed, but that this node still forwards. */
    void resend(NodeId peer, FlowRecord flow, long now) {
        outgoing(peer).ifPresent(stream -> own.find(flow).ifPresent(found -> stream.sendChange(true, found, now, now)));
    }

    Optional<NodeId> otherOwner(NodeId owner, FlowRecord flow) {
        return incoming.entrySet().stream()
                .filter(other -> !other.getKey().equals(owner)
                        && other.getValue().flows().containsExact(flow))
                .map(Map.Entry::getKey)
                .findFirst();
    }

    void requestFromOthers(NodeId owner, FlowRecord flow) {
        incoming.forEach((other, stream) -> {
            if (!other.equals(owner)) {
                stream.flows().requestResend(flow);
            }
        });
    }
}
