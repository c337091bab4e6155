package io.weir.flow;

import io.weir.model.NodeId;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The replication of a node that does not share flows. It sends SILENCE to each peer, which would otherwise keep the
 * shadows of an earlier process. It repeats SILENCE in answer to each frame (one a second), because the peer may have
 * missed it or may have declared this node dead.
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
    public void opened(FlowRecord flow, long nanos) {}

    @Override
    public void closeFlagsChanged(FlowRecord flow, long nanos) {}

    @Override
    public void closed(FlowRecord flow, long nanos) {}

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
