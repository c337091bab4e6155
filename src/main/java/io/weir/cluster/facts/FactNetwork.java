package io.weir.cluster.facts;

import io.weir.model.NodeId;
import java.util.List;

/** Port: sends frames to peers. No method blocks. */
public interface FactNetwork {

    /** Sends to all nodes. May arrive late, twice, in any order or not at all. */
    void gossip(byte[] frame);

    /**
     * Sends to one peer, in order.
     *
     * @return false if there is no room or no link
     */
    boolean send(NodeId peer, byte[] frame);

    /** Stops at the first frame that is refused. The exchange repeats the rest later. */
    default void sendAll(NodeId peer, List<byte[]> frames) {
        for (byte[] frame : frames) {
            if (!send(peer, frame)) {
                return;
            }
        }
    }
}
