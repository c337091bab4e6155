package io.weir.cluster.facts;

import io.weir.model.NodeId;
import java.util.List;

/** Sends frames to peers. No method blocks. */
public interface FactNetwork {

    /** Sends a frame to all nodes. It may arrive late, twice, out of order or not at all. */
    void gossip(byte[] frame);

    /**
     * Sends a frame to one peer. Frames arrive in the order sent. Returns false if the queue is full or there is no
     * link.
     */
    boolean send(NodeId peer, byte[] frame);

    /** Sends frames until one is refused. The next periodic synchronization makes up for the unsent frames. */
    default void sendAll(NodeId peer, List<byte[]> frames) {
        for (byte[] frame : frames) {
            if (!send(peer, frame)) {
                return;
            }
        }
    }
}
