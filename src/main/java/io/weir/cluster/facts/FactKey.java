package io.weir.cluster.facts;

import io.weir.model.ProxyTarget;
import io.weir.policy.SharedFact;

/** Identifies one kind of shared state, such as health, of one target. The cluster has one value for each key. */
public record FactKey(ProxyTarget target, SharedFact.Kind kind) implements Comparable<FactKey> {

    @Override
    public int compareTo(FactKey other) {
        int byTarget = target.compareTo(other.target);
        return byTarget != 0 ? byTarget : kind.compareTo(other.kind);
    }
}
