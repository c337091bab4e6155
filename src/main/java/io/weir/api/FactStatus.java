package io.weir.api;

import io.weir.model.NodeId;
import io.weir.policy.FactCounts;
import java.util.Set;

/**
 * The state of the exchange of facts (health, circuits, drains).
 *
 * @param undrawn the live peers whose facts this node has not received since they joined
 * @param counts the counters since the node started
 */
public record FactStatus(Set<NodeId> undrawn, FactCounts counts) {

    static final FactStatus NONE = new FactStatus(Set.of(), FactCounts.NONE);

    public FactStatus {
        undrawn = Set.copyOf(undrawn);
    }
}
