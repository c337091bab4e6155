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

/** Tracks the progress of the synchronization with each live peer. */
final class FactPeers {

    /** A starting node that finds no peer reports itself as ready after this time. */
    private static final long ALONE_MS = 3_000;

    private static final class Peer {
        private boolean synced; // this node has fetched the peer's target state
        private boolean informed; // the peer knows this node's current health check configuration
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

    void up(NodeId id) {
        peers.put(id, new Peer());
    }

    void gone(NodeId id) {
        peers.remove(id);
    }

    boolean isUp(NodeId id) {
        return peers.containsKey(id);
    }

    List<NodeId> all() {
        return List.copyOf(peers.keySet());
    }

    void asked(NodeId id, long now) {
        Optional.ofNullable(peers.get(id)).ifPresent(peer -> peer.askedAt = now);
    }

    void answered(NodeId id, boolean isInformed) {
        Optional.ofNullable(peers.get(id)).ifPresent(peer -> {
            peer.synced = true;
            peer.informed |= isInformed;
        });
    }

    void resetSynced() {
        peers.values().forEach(peer -> peer.synced = false);
    }

    void resetInformed() {
        peers.values().forEach(peer -> peer.informed = false);
    }

    /** Returns the peers that have not answered a synchronization request within the timeout. */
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
