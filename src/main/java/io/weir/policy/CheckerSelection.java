package io.weir.policy;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import java.util.Collection;
import java.util.Comparator;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Distributes health checks among the nodes by rendezvous hashing (Thaler and Ravishankar 1998). For each target, the
 * nodes are ranked by a hash of node and target, and the top nodes run the check. Nodes with the same member list
 * compute the same ranking, so they need no messages to agree. Each node gets an equal share. When a node leaves, only
 * its checks move.
 */
public final class CheckerSelection {

    private CheckerSelection() {}

    public static Set<NodeId> checkers(ProxyTarget target, Collection<NodeId> nodes, int count) {
        long hash = Fnv1a.hash(target.proxy() + " " + target.endpoint());
        return nodes.stream()
                .sorted(Comparator.<NodeId>comparingLong(node -> Fnv1a.mix(hash ^ Fnv1a.mix(Fnv1a.hash(node.name()))))
                        .reversed()
                        .thenComparing(Comparator.naturalOrder()))
                .limit(count)
                .collect(Collectors.toUnmodifiableSet());
    }
}
