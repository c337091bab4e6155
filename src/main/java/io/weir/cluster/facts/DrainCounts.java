package io.weir.cluster.facts;

import io.weir.cluster.facts.FactFrame.Count;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact.Drain;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The remaining connections to drained targets, on this node and on its peers. Only counts for a target's current drain
 * are kept; counts for its earlier drains are ignored.
 *
 * <p>A connection is counted twice if its requests and replies pass through different nodes. The connections of a
 * failed node are also counted twice, for a few seconds after the failover.
 */
final class DrainCounts {

    private static final class Counts {
        private final HybridTime drain;
        private Optional<Long> own = Optional.empty();
        private final Map<NodeId, Long> peers = new TreeMap<>();

        Counts(HybridTime drain) {
            this.drain = drain;
        }
    }

    private final Map<ProxyTarget, Counts> targets = new TreeMap<>();

    /** Starts a target's connection counts afresh when a new drain begins, and discards them when the drain ends. */
    void follow(ProxyTarget target, Drain drain) {
        if (!drain.isDrained()) {
            targets.remove(target);
        } else if (!Optional.ofNullable(targets.get(target))
                .map(counts -> counts.drain.equals(drain.began()))
                .orElse(false)) {
            targets.put(target, new Counts(drain.began()));
        }
    }

    /** Stores and returns this node's connection count for a target. Returns empty if the target has no drain. */
    Optional<Count> own(ProxyTarget target, long connections) {
        return Optional.ofNullable(targets.get(target)).map(counts -> {
            counts.own = Optional.of(connections);
            return new Count(target, counts.drain, connections);
        });
    }

    /** Records a peer's connection count. Returns true if the count is for the current drain and has changed. */
    boolean update(NodeId peer, Count count) {
        Counts counts = targets.get(count.target());
        return counts != null
                && counts.drain.equals(count.drain())
                && !Long.valueOf(count.connections()).equals(counts.peers.put(peer, count.connections()));
    }

    List<Count> own() {
        return targets.entrySet().stream()
                .flatMap(entry -> entry.getValue().own.stream()
                        .map(connections -> new Count(entry.getKey(), entry.getValue().drain, connections)))
                .toList();
    }

    /** Discards the counts of a peer that died or restarted, and returns the affected targets. */
    Set<ProxyTarget> forget(NodeId peer) {
        Set<ProxyTarget> forgotten = new TreeSet<>();
        targets.forEach((target, counts) -> {
            if (counts.peers.remove(peer) != null) {
                forgotten.add(target);
            }
        });
        return forgotten;
    }

    Set<ProxyTarget> drained() {
        return new TreeSet<>(targets.keySet());
    }

    void retain(Predicate<ProxyTarget> known) {
        targets.keySet().removeIf(known.negate());
    }

    Optional<HybridTime> drain(ProxyTarget target) {
        return Optional.ofNullable(targets.get(target)).map(counts -> counts.drain);
    }

    Map<NodeId, Long> peers(ProxyTarget target) {
        return Optional.ofNullable(targets.get(target))
                .map(counts -> Map.copyOf(counts.peers))
                .orElse(Map.of());
    }
}
