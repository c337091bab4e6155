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

    private Set<Kind> kinds;

    record Change(Set<Kind> added, Set<Kind> removed) {

        boolean isNone() {
            return added.isEmpty() && removed.isEmpty();
        }
    }

    SharedKinds(Sync sync) {
        this.kinds = kinds(sync);
    }

    private static Set<Kind> kinds(Sync sync) {
        Set<Kind> kinds = EnumSet.noneOf(Kind.class);
        if (sync.health()) {
            kinds.add(Kind.HEALTH);
            kinds.add(Kind.FORCED);
        }
        if (sync.circuitBreaker()) {
            kinds.add(Kind.CIRCUIT);
        }
        if (sync.drain()) {
            kinds.add(Kind.DRAIN);
        }
        return kinds;
    }

    Change update(Sync sync) {
        Set<Kind> before = kinds;
        kinds = kinds(sync);
        return new Change(without(kinds, before), without(before, kinds));
    }

    private static Set<Kind> without(Set<Kind> kinds, Set<Kind> others) {
        Set<Kind> rest = EnumSet.noneOf(Kind.class);
        rest.addAll(kinds);
        rest.removeAll(others);
        return rest;
    }

    boolean contains(Kind kind) {
        return kinds.contains(kind);
    }

    Set<Kind> kinds() {
        return Set.copyOf(kinds);
    }
}
