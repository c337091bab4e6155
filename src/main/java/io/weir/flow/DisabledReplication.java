package io.weir.flow;

import io.weir.model.NodeId;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Used when flow replication is disabled. It sends each peer a SILENCE frame, which makes the peer drop its replicas of
 * this node's flows. If a peer keeps replicating, it may have missed that frame, so the frame is sent again.
 */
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
        // Never answer SILENCE. Otherwise two nodes without replication would answer each other forever.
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
