package io.weir.cluster;

import io.weir.cluster.link.PeerAddress;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.UUID;

/**
 * A node of the cluster, as seen by this node.
 *
 * @param boot a new id for each start of the process
 * @param address the address where peers reach the node
 * @param since the time since the node entered its state
 */
public record Member(NodeId node, UUID boot, PeerAddress address, State state, Duration since) {

    public enum State {
        ALIVE,
        /** The node does not answer, but can still refute the suspicion. */
        SUSPECT,
        DEAD,
        /** The node shut down cleanly. */
        LEFT;

        /** Whether a node in this state is a member. */
        public boolean isPresent() {
            return this == ALIVE || this == SUSPECT;
        }
    }
}
