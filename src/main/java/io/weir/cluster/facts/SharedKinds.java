package io.weir.cluster.facts;

import io.weir.model.Cluster.Sync;
import io.weir.policy.SharedFact.Kind;
import java.util.EnumSet;
import java.util.Set;

/**
 * The kinds of target state (health, circuits, drains) that this node shares with its peers.
 *
 * <p>A reload can turn off sharing for one kind. This node then discards what its peers have reported for that kind. If
 * health is no longer shared, the peers stop using this node's check results. If drains are no longer shared, the peers
 * stop waiting for this node's connections during a drain.
 */
final class SharedKinds {

    private Sync sync;

    SharedKinds(Sync sync) {
        this.sync = sync;
    }

    Sync sync() {
        return sync;
    }

    void update(Sync next) {
        sync = next;
    }

    boolean contains(Kind kind) {
        return switch (kind) {
            case HEALTH, FORCED -> sync.health();
            case CIRCUIT -> sync.circuitBreaker();
            case DRAIN -> sync.drain();
        };
    }

    /** Returns a new mutable set. */
    Set<Kind> kinds() {
        Set<Kind> kinds = EnumSet.allOf(Kind.class);
        kinds.removeIf(kind -> !contains(kind));
        return kinds;
    }
}
