package io.weir.flow;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Set;

/**
 * The input of flow replication: events of this node's flows, links and frames of peers, and membership changes. Any
 * thread may call it. Only {@link #frame} blocks.
 */
public interface Replication extends FlowListener {

    /** How long the flows of a peer that shut down cleanly stay reserved for it, before other nodes claim them. */
    Duration ABSENCE = Duration.ofSeconds(30);

    /** A link to a peer is up. It replaces an earlier link to the same peer. */
    void up(PeerLink link);

    /** A frame arrived from a peer, in order. Blocks while the input queue is full, which slows the peer down. */
    void frame(NodeId peer, byte[] frame);

    /** The link to a peer is down; the peer may be alive. */
    void down(NodeId peer);

    /** A peer shut down cleanly and may return. Its data path may keep forwarding. */
    void left(NodeId peer);

    /**
     * A peer is dead.
     *
     * @param survivors the living nodes, including this one
     */
    void dead(NodeId peer, Set<NodeId> survivors);
}
