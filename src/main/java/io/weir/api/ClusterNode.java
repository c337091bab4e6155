package io.weir.api;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.UUID;

/**
 * A node of the cluster, as this node sees it.
 *
 * @param boot an id that changes each time the node starts
 * @param address the address at which peers reach the node
 * @param since how long the node has been in its state
 */
public record ClusterNode(NodeId node, State state, UUID boot, String address, Duration since) {

    public enum State {
        ALIVE,
        /** The node does not answer, but does not count as dead yet. */
        SUSPECTED,
        DEAD,
        /** The node has shut down cleanly and left the cluster. */
        LEFT;

        public boolean isPresent() {
            return this == ALIVE || this == SUSPECTED;
        }
    }
}
