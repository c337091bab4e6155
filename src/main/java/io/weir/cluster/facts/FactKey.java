package io.weir.cluster.facts;

import io.weir.model.ProxyTarget;
import io.weir.policy.SharedFact;

/** The key of a value that the cluster shares: a target, and the kind of value, such as its health. */
public record FactKey(ProxyTarget target, SharedFact.Kind kind) implements Comparable<FactKey> {

    @Override
    public int compareTo(FactKey other) {
        int byTarget = target.compareTo(other.target);
        return byTarget != 0 ? byTarget : kind.compareTo(other.kind);
    }
}
