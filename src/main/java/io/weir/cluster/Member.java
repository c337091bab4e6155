package io.weir.cluster;

import io.weir.cluster.link.PeerAddress;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.UUID;

/**
 * A node of the cluster, as seen by this node.
 *
 * @param bootId a random id that changes whenever the node's process restarts
 * @param address the address where peers reach the node
 * @param timeInState the time since the node entered its current state
 */
public record Member(NodeId node, UUID bootId, PeerAddress address, State state, Duration timeInState) {

    public enum State {
        ALIVE,
        /** The node does not answer pings, but has not been declared dead yet. */
        SUSPECT,
        DEAD,
        /** The node shut down cleanly. */
        LEFT;

        public boolean isPresent() {
            return this == ALIVE || this == SUSPECT;
        }
    }
}
