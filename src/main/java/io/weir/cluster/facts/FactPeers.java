package io.weir.cluster.facts;

import io.weir.cluster.facts.FactFrame.AgedFact;
import io.weir.model.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongFunction;
import java.util.random.RandomGenerator;

/**
 * Sends target state to the live peers, and tracks how far each peer is synchronized. Changes made on this node are
 * both gossiped and sent directly to each peer. Nodes detect lost messages by comparing hashes of their state.
 */
final class FactPeers {

    private static final long READY_WITHOUT_PEERS_MS = 3_000;

    /** Gossip frames are small, because they are sent repeatedly and to many nodes. */
    private static final int MAX_GOSSIP_BYTES = 8_000;

    /** With more peers than this, changes spread only by gossip. Sending them directly to each peer costs too much. */
    private static final int DIRECT_SEND_LIMIT = 16;

    private static final long SYNC_RETRY_MS = 1_000;

    private static final class Peer {
        private boolean synced; // we have fetched this peer's state
        private boolean knowsChecks; // the peer knows this node's current health check configuration
        private long requestedAt;
    }

    private final FactNetwork network;
    private final FactStore store;
    private final FactCounters counters;
    private final LongFunction<FactFrame.Digest> digestAt;
    private final Map<NodeId, Peer> peers = new TreeMap<>();
    private long startedAt;
    private boolean ready;

    FactPeers(FactNetwork network, FactStore store, FactCounters counters, LongFunction<FactFrame.Digest> digestAt) {
        this.network = network;
        this.store = store;
        this.counters = counters;
        this.digestAt = digestAt;
    }

    void start(long now) {
        startedAt = now;
    }

    void updateReady(long now) {
        ready |= peers.isEmpty()
                ? now - startedAt >= READY_WITHOUT_PEERS_MS
                : unsynced().isEmpty();
    }

    boolean isReady() {
        return ready;
    }

    void add(NodeId id) {
        peers.put(id, new Peer());
    }

    void remove(NodeId id) {
        peers.remove(id);
    }

    boolean isUp(NodeId id) {
        return peers.containsKey(id);
    }

    Set<NodeId> all() {
        return new TreeSet<>(peers.keySet());
    }

    void onSyncDone(NodeId id, boolean knowsChecks) {
        peer(id).synced = true;
        peer(id).knowsChecks |= knowsChecks;
        counters.completedSyncs++;
    }

    Set<NodeId> unsynced() {
        Set<NodeId> unsynced = all();
        unsynced.removeIf(id -> peer(id).synced);
        return unsynced;
    }

    private Peer peer(NodeId id) {
        return Objects.requireNonNull(peers.get(id));
    }

    void publish(Set<FactKey> keys, long now) {
        List<AgedFact> facts = keys.stream().map(key -> store.aged(key, now)).toList();
        counters.sent += facts.size();
        for (byte[] frame : FactWriter.facts(facts, MAX_GOSSIP_BYTES)) {
            network.gossip(frame);
            if (peers.size() <= DIRECT_SEND_LIMIT) {
                sendToAll(frame);
            }
        }
    }

    void sendToAll(byte[] frame) {
        all().forEach(peer -> network.send(peer, frame));
    }

    void resynchronize(long now) {
        peers.values().forEach(peer -> peer.synced = false);
        all().forEach(peer -> requestSync(peer, now));
    }

    void announceChecks(long now) {
        peers.values().forEach(peer -> peer.knowsChecks = false);
        all().forEach(peer -> requestSync(peer, now));
    }

    void retrySyncs(long now) {
        peers.forEach((id, peer) -> {
            if (!(peer.synced && peer.knowsChecks) && now - peer.requestedAt >= SYNC_RETRY_MS) {
                requestSync(id, now);
            }
        });
    }

    void syncRandomPeer(RandomGenerator random, long now) {
        if (!peers.isEmpty()) {
            requestSync(List.copyOf(peers.keySet()).get(random.nextInt(peers.size())), now);
        }
    }

    /** Sends the hashes of this node's target state to a peer, which responds with the entries that differ. */
    void requestSync(NodeId id, long now) {
        peer(id).requestedAt = now;
        counters.exchanges++;
        network.send(id, FactWriter.digest(digestAt.apply(now)));
    }

    void respond(NodeId peer, FactFrame.Digest digest, long now) {
        long difference = store.digest().difference(digest.buckets());
        List<AgedFact> facts = new ArrayList<>(store.inBuckets(difference, now));
        digest.unconfirmed().forEach(key -> store.confirmed(key, now).ifPresent(facts::add));
        List<byte[]> frames = new ArrayList<>(FactWriter.facts(facts, FactWriter.MAX_FRAME_BYTES));
        if (difference != 0) {
            frames.add(FactWriter.bucketRequest(difference));
        }
        frames.add(FactWriter.done(digest.checksHash()));
        network.sendAll(peer, frames);
    }

    void respond(NodeId peer, FactFrame.BucketRequest request, long now) {
        network.sendAll(peer, FactWriter.facts(store.inBuckets(request.buckets(), now), FactWriter.MAX_FRAME_BYTES));
    }
}
