package io.weir.flow;

import io.weir.model.NodeId;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Used when flow replication is off. Tells the peers to drop their copies of this node's flows. */
public final class DisabledReplication implements Replication {

    private final Map<NodeId, PeerLink> links = new ConcurrentHashMap<>();

    @Override
    public void up(PeerLink link) {
        links.put(link.peer(), link);
        sendSilence(link);
    }

    private static void sendSilence(PeerLink link) {
        link.offer(FlowFrameWriter.write(FlowFrame.Silence.FRAME));
    }

    @Override
    public void frame(NodeId peer, byte[] frame) {
        // Tell the peer that replication is off, with a SILENCE frame. Do not reply to the peer's own SILENCE, or the
        // two nodes would answer each other forever.
        if (!Arrays.equals(frame, FlowFrameWriter.write(FlowFrame.Silence.FRAME))) {
            Optional.ofNullable(links.get(peer)).ifPresent(DisabledReplication::sendSilence);
        }
    }

    @Override
    public void down(NodeId peer) {
        links.remove(peer);
    }

    @Override
    public void left(NodeId peer) {}

    @Override
    public void dead(NodeId peer, Set<NodeId> survivors) {}
}
