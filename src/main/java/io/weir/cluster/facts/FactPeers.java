package io.weir.cluster.facts;

import io.weir.model.NodeId;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The peers that are up, each with the state of its exchange: whether its facts have been fetched, and whether it knows
 * this node's checks.
 */
final class FactPeers {

    /** A node that has found no peer this long after its start is ready on its own. */
    private static final long ALONE_MS = 3_000;

    private static final class Peer {
        private boolean synced;
        private boolean informed;
        private long askedAt;
    }

    private final Map<NodeId, Peer> peers = new TreeMap<>();
    private long startedAt;
    private boolean ready;

    FactPeers(long now) {
        startedAt = now;
    }

    void start(long now) {
        startedAt = now;
    }

    void updateReady(long now) {
        ready |= peers.isEmpty() ? now - startedAt >= ALONE_MS : unsynced().isEmpty();
    }

    boolean isReady() {
        return ready;
    }

    /** Adds a peer that joined or restarted, with a fresh state. */
    void up(NodeId id) {
        peers.put(id, new Peer());
    }

    void gone(NodeId id) {
        peers.remove(id);
    }

    boolean isUp(NodeId id) {
        return peers.containsKey(id);
    }

    int count() {
        return peers.size();
    }

    List<NodeId> all() {
        return List.copyOf(peers.keySet());
    }

    void asked(NodeId id, long now) {
        Optional.ofNullable(peers.get(id)).ifPresent(peer -> peer.askedAt = now);
    }

    /**
     * Records that the peer has sent all facts that this node lacked.
     *
     * @param isInformed whether the peer answered a digest with this node's current checks, not an earlier one
     */
    void answered(NodeId id, boolean isInformed) {
        Optional.ofNullable(peers.get(id)).ifPresent(peer -> {
            peer.synced = true;
            peer.informed |= isInformed;
        });
    }

    /** Marks the facts of all peers to be fetched again. */
    void resetSynced() {
        peers.values().forEach(peer -> peer.synced = false);
    }

    /** Marks all peers as not knowing this node's checks. */
    void resetInformed() {
        peers.values().forEach(peer -> peer.informed = false);
    }

    /** The peers whose answer is still missing after the timeout. */
    Set<NodeId> silent(long now, long timeoutMs) {
        return matching(peer -> !(peer.synced && peer.informed) && now - peer.askedAt >= timeoutMs);
    }

    Set<NodeId> unsynced() {
        return matching(peer -> !peer.synced);
    }

    private Set<NodeId> matching(Predicate<Peer> which) {
        return peers.entrySet().stream()
                .filter(peer -> which.test(peer.getValue()))
                .map(Map.Entry::getKey)
                .collect(Collectors.toCollection(TreeSet::new));
    }
}
