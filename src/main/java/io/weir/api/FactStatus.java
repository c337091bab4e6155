package io.weir.api;

import io.weir.model.NodeId;
import io.weir.policy.FactCounts;
import java.util.Set;

/**
 * The progress of sharing the targets' health, circuit and drain states with peers.
 *
 * @param undrawn the live peers from which this node has not yet received the initial states
 * @param counts the counters since the node started
 */
public record FactStatus(Set<NodeId> undrawn, FactCounts counts) {

    static final FactStatus NONE = new FactStatus(Set.of(), FactCounts.NONE);

    public FactStatus {
        undrawn = Set.copyOf(undrawn);
    }
}
