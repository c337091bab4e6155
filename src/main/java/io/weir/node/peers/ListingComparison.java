// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.engine.facts.Listing;
import io.weir.model.Hashes;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Finds peers that discover different targets than this node. Nodes refresh at different times, so brief differences
 * are ignored. Times are in milliseconds.
 */
final class ListingComparison {

    private static final long MIN_WINDOW_MS = 10_000;

    /** This node's SRV names and target files, keyed by the hash that identifies them in messages to peers. */
    private Map<String, LocalSource> localSources = Map.of();

    private final Map<PeerSource, History> peers = new HashMap<>();

    private record LocalSource(String source, Listing listing, String hash, long windowMs, History history) {}

    private record PeerSource(NodeId peer, String sourceHash) {}

    record Difference(NodeId peer, String source) {}

    /** A node's recently discovered target lists. {@code lastSeen} maps each list's hash to when it was last seen. */
    private record History(long startedAt, Map<String, Long> lastSeen) {

        void expire(long cutoff) {
            lastSeen.values().removeIf(time -> time < cutoff);
        }
    }

    /**
     * Records the targets that this node has discovered. Returns a hash of each source's targets, to send to the peers.
     *
     * @param sources the configured SRV names and target files, each with its refresh interval
     * @param listings the targets that each of these sources currently lists
     */
    synchronized Map<String, String> update(
            Map<String, Duration> sources, Map<String, Listing> listings, Set<NodeId> livePeers, long now) {
        Map<String, LocalSource> next = new HashMap<>();
        Map<String, String> hashes = new HashMap<>();
        sources.forEach((source, refresh) -> {
            String key = Hashes.fingerprint(Stream.of(source));
            LocalSource before = localSources.get(key);
            Listing listing = listings.getOrDefault(source, Listing.EMPTY);
            String hash = before != null && before.listing().equals(listing) ? before.hash() : hash(listing);
            History history = before == null ? new History(now, new HashMap<>()) : before.history();
            long window = Math.max(MIN_WINDOW_MS, 2 * refresh.toMillis());
            history.lastSeen().put(hash, now);
            history.expire(now - window);
            next.put(key, new LocalSource(source, listing, hash, window, history));
            hashes.put(key, hash);
        });
        localSources = next;
        peers.entrySet().removeIf(peer -> {
            LocalSource local = next.get(peer.getKey().sourceHash());
            peer.getValue().expire(local == null ? Long.MAX_VALUE : now - local.windowMs());
            return peer.getValue().lastSeen().isEmpty()
                    || !livePeers.contains(peer.getKey().peer());
        });
        return hashes;
    }

    private static String hash(Listing listing) {
        return Hashes.fingerprint(listing.members().stream()
                .map(member -> member.endpoint() + " " + member.weight() + " " + member.tier() + "\n"));
    }

    synchronized void onPeerHashes(NodeId peer, Map<String, String> hashes, long now) {
        hashes.forEach((source, hash) -> {
            if (localSources.containsKey(source)) {
                peers.computeIfAbsent(new PeerSource(peer, source), _ -> new History(now, new HashMap<>()))
                        .lastSeen()
                        .put(hash, now);
            }
        });
    }

    synchronized List<Difference> differences(long now) {
        List<Difference> result = new ArrayList<>();
        peers.forEach((key, history) -> {
            LocalSource local = localSources.get(key.sourceHash());
            if (local != null
                    && now - history.startedAt >= local.windowMs
                    && Collections.disjoint(local.history.lastSeen.keySet(), history.lastSeen.keySet())) {
                result.add(new Difference(key.peer(), local.source()));
            }
        });
        return result;
    }
}
