package io.weir.api;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The result of a synchronisation.
 *
 * @param agreed peers whose facts and connections are all known here
 * @param behind peers whose facts or connections are not all known here yet
 * @param gone peers that died or left meanwhile; some of their facts and connections may be unknown here
 */
public record SyncResult(Set<NodeId> agreed, Set<NodeId> behind, Set<NodeId> gone) {

    /** The timeout of a synchronization, which is enough for a million connections. */
    public static final Duration PATIENCE = Duration.ofSeconds(20);

    public SyncResult {
        agreed = Set.copyOf(agreed);
        behind = Set.copyOf(behind);
        gone = Set.copyOf(gone);
    }

    /**
     * Sorts the peers into the three sets.
     *
     * @param asked the peers that were alive at the start
     * @param living the peers that are alive now
     * @param isBehind whether a live peer is not synchronized yet
     */
    public static SyncResult of(Set<NodeId> asked, Set<NodeId> living, Predicate<NodeId> isBehind) {
        Set<NodeId> agreed = new TreeSet<>();
        Set<NodeId> behind = new TreeSet<>();
        Set<NodeId> gone = new TreeSet<>();
        asked.forEach(peer -> (!living.contains(peer) ? gone : isBehind.test(peer) ? behind : agreed).add(peer));
        return new SyncResult(agreed, behind, gone);
    }

    /** Whether all peers agree with this node. */
    public boolean isComplete() {
        return behind.isEmpty() && gone.isEmpty();
    }

    /** Whether this node had no peer to synchronize with. */
    public boolean isAlone() {
        return isComplete() && agreed.isEmpty();
    }
}
