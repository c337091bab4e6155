package io.weir.api;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The result of synchronizing target states and connections with the peers.
 *
 * @param agreed peers whose state this node has received completely
 * @param behind peers whose state this node has not received completely yet
 * @param gone peers that died or left during the synchronization; some of their state may be missing
 */
public record SyncResult(Set<NodeId> agreed, Set<NodeId> behind, Set<NodeId> gone) {

    /** The timeout for synchronizing with the peers. It is long enough to transfer a million connections. */
    public static final Duration PATIENCE = Duration.ofSeconds(20);

    public SyncResult {
        agreed = Set.copyOf(agreed);
        behind = Set.copyOf(behind);
        gone = Set.copyOf(gone);
    }

    /**
     * Classifies each peer as synchronized, not yet synchronized, or no longer alive.
     *
     * @param initial the peers that were alive at the start
     * @param alive the peers that are alive now
     * @param isBehind whether a live peer is not synchronized yet
     */
    public static SyncResult of(Set<NodeId> initial, Set<NodeId> alive, Predicate<NodeId> isBehind) {
        Set<NodeId> agreed = new TreeSet<>();
        Set<NodeId> behind = new TreeSet<>();
        Set<NodeId> gone = new TreeSet<>();
        for (NodeId peer : initial) {
            if (alive.contains(peer)) {
                (isBehind.test(peer) ? behind : agreed).add(peer);
            } else {
                gone.add(peer);
            }
        }
        return new SyncResult(agreed, behind, gone);
    }

    /** Whether this node is fully synchronized with all peers. */
    public boolean isComplete() {
        return behind.isEmpty() && gone.isEmpty();
    }

    /** Whether this node had no peer to synchronize with. */
    public boolean isAlone() {
        return isComplete() && agreed.isEmpty();
    }
}
