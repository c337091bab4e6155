package io.weir.cluster.facts;

import io.weir.model.NodeId;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The peers that are up, and the state of the exchange with each: whether its facts were fetched, and whether it knows
 * what this node checks.
 */
final class FactPeers {

    /** A node that has found no peer this long after its start is ready on its own. */
    private static final long ALONE_MS = 3_000;

    private static final class Peer {
        private boolean drawn;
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
        ready |= peers.isEmpty() ? now - startedAt >= ALONE_MS : undrawn().isEmpty();
    }

    boolean isReady() {
        return ready;
    }

    /** A peer is up, possibly after a restart: its state begins from nothing. */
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
     * The peer has sent all facts that this node lacked.
     *
     * @param isInformed whether the peer knows this node's current checks, not those of an earlier digest
     */
    void answered(NodeId id, boolean isInformed) {
        Optional.ofNullable(peers.get(id)).ifPresent(peer -> {
            peer.drawn = true;
            peer.informed |= isInformed;
        });
    }

    /** Facts of all peers must be fetched again. */
    void resetDrawn() {
        peers.values().forEach(peer -> peer.drawn = false);
    }

    /** All peers must learn this node's new checks. */
    void resetInformed() {
        peers.values().forEach(peer -> peer.informed = false);
    }

    /** Peers that have not answered for this long. */
    Set<NodeId> silent(long now, long patienceMs) {
        return those(peer -> !(peer.drawn && peer.informed) && now - peer.askedAt >= patienceMs);
    }

    Set<NodeId> undrawn() {
        return those(peer -> !peer.drawn);
    }

    private Set<NodeId> those(Predicate<Peer> which) {
        Set<NodeId> those = new TreeSet<>();
        peers.forEach((id, peer) -> {
            if (which.test(peer)) {
                those.add(id);
            }
        });
        return those;
    }
}
