package io.weir.flow;

import io.weir.model.NodeId;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The {@link Replication} that a node uses if flow replication is disabled. This class sends each peer a SILENCE frame,
 * which tells the peer to drop its replicas of this node's flows.
 *
 * <p>One SILENCE frame is not enough, because the frame may be lost. Also, if a peer declares this node dead, the peer
 * forgets that replication is disabled here. So this class answers every incoming frame with another SILENCE. Peers
 * send a frame every second.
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
        Optional.ofNullable(links.get(peer)).ifPresent(DisabledReplication::sendSilence);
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
