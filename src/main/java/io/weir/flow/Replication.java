package io.weir.flow;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Set;

/** Receives cluster events for flow replication. Any thread may call these methods. Only {@link #frame} can block. */
public interface Replication {

    /** How long other nodes wait before they take over the flows of a peer that has shut down cleanly. */
    Duration LEAVE_GRACE = Duration.ofSeconds(30);

    /** Reports that a link to a peer is up. It replaces any earlier link to that peer. */
    void up(PeerLink link);

    /** Receives a frame from a peer. Blocks while the input queue is full, which slows the peer down. */
    void frame(NodeId peer, byte[] frame);

    /** Reports that the link to a peer is down. The peer itself may still be alive. */
    void down(NodeId peer);

    /** Reports that a peer has shut down cleanly. The peer may return, and its data path may keep forwarding. */
    void left(NodeId peer);

    /** Reports that a peer has died. {@code survivors} are the live nodes, including this one. */
    void dead(NodeId peer, Set<NodeId> survivors);
}
