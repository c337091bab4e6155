package io.weir.flow;

import io.weir.model.NodeId;
import java.util.Map;
import java.util.Optional;

/** Tracks which nodes forward each flow, and reports the events of this node's own flows to the peers. */
record FlowOwners(
        OwnFlows own,
        Shadows shadows,
        OwnFlowIndex index,
        Map<NodeId, OutgoingStream> outgoing,
        Map<NodeId, IncomingStream> incoming) {

    IncomingStream incoming(NodeId peer) {
        return incoming.computeIfAbsent(peer, _ -> new IncomingStream(peer, this, answer -> send(peer, answer)));
    }

    Optional<OutgoingStream> outgoing(NodeId peer) {
        return Optional.ofNullable(outgoing.get(peer));
    }

    private void send(NodeId peer, FlowFrame.Answer answer) {
        outgoing(peer).ifPresent(stream -> stream.link.offer(FlowFrameWriter.write(answer)));
    }

    /** Tells the peers that a flow has opened or closed. {@code at} is the time of the data path's event. */
    void changed(boolean open, FlowRecord flow, long at, long now) {
        if (outgoing.isEmpty()) {
            return;
        }
        endDisplaced(flow, at, now);
        index.changed(open, flow);
        for (OutgoingStream peer : outgoing.values()) {
            peer.change(open, flow, at, now);
        }
    }

    /**
     * Sends a flow's new FIN and RST flags to the peers, if the flow still exists. It may be gone, because events from
     * different CPUs can arrive out of order. Sending the flags then would make the peers recreate the flow.
     */
    void closeFlagsChanged(FlowRecord flow, long at, long now) {
        if (index.flows().containsAsIs(index.flows().of(flow))) {
            for (OutgoingStream peer : outgoing.values()) {
                if (peer.link.readsCloseFlags()) {
                    peer.change(true, flow, at, now);
                }
            }
        }
    }

    /**
     * Prevents stale replicas when a new flow reuses an old flow's addresses and ports. Normally a peer overwrites its
     * old replica with the new flow. But a peer whose Weir version does not support the new flow never receives it. So
     * tell that peer explicitly that the old flow has ended.
     */
    private void endDisplaced(FlowRecord flow, long at, long now) {
        if (flow.kind() != FlowKind.PLAIN && index.contains(flow)) {
            FlowKind earlier = index.kindOf(flow);
            FlowRecord plain = new FlowRecord(
                    flow.protocol(), flow.client(), flow.vip(), flow.target(), flow.proxy(), flow.age(), flow.idle());
            outgoing.values().stream()
                    .filter(peer -> peer.link.holds().covers(earlier)
                            && !peer.link.holds().covers(flow.kind()))
                    .forEach(peer -> peer.change(false, plain, at, now));
        }
    }

    boolean isOwn(FlowRecord flow) {
        return index.contains(flow);
    }

    /** Returns the most advanced {@link FlowKind} that a peer supports. Assumes NEWEST for an unconnected peer. */
    FlowKind newestKindOf(NodeId peer) {
        OutgoingStream stream = outgoing.get(peer);
        return stream == null ? FlowKind.NEWEST : stream.link.holds();
    }

    boolean canHold(NodeId peer, FlowRecord flow) {
        return newestKindOf(peer).covers(index.kindOf(flow));
    }

    /** Returns the flow's hash bucket under this node's hash key. Each node has a different key. */
    int ownBucket(FlowRecord flow) {
        return FlowFingerprint.bucket(index.flows().of(flow));
    }

    /** Reports this node's own flow as closed, because a peer has taken the flow over. */
    void giveUp(FlowRecord flow, long now) {
        if (index.contains(flow)) {
            changed(false, flow, now, now);
        }
    }

    /** Resends a flow that the peer has reported as closed, but that this node still forwards. */
    void resend(NodeId peer, FlowRecord flow, long now) {
        outgoing(peer).ifPresent(stream -> own.find(flow).ifPresent(found -> stream.change(true, found, now, now)));
    }

    Optional<NodeId> otherOwner(NodeId owner, FlowRecord flow) {
        return incoming.entrySet().stream()
                .filter(other -> !other.getKey().equals(owner)
                        && other.getValue().flows().containsAsIs(flow))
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
