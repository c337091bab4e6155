package io.weir.api;

import io.weir.model.NodeId;
import io.weir.policy.FactCounts;
import java.util.Set;

/**
 * The progress of sharing target states with peers.
 *
 * @param undrawn the live peers that are not synchronized yet
 */
public record FactStatus(Set<NodeId> undrawn, FactCounts counts) {

    static final FactStatus NONE = new FactStatus(Set.of(), FactCounts.NONE);

    public FactStatus {
        undrawn = Set.copyOf(undrawn);
    }
}
