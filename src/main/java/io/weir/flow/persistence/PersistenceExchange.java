// SPDX-License-Identifier: Apache-2.0
package io.weir.flow.persistence;

import io.weir.model.NodeId;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Replicates the session persistence table, which maps clients to targets. Each peer gets the whole table when it
 * connects, and then periodic updates. Between updates, a peer learns a new client's target from that client's
 * replicated flows.
 */
public final class PersistenceExchange {
    /** The maximum number of frames per peer and round. The limit leaves room for flow replication on the same link. */
    private static final int FRAMES_PER_ROUND = 16;

    /**
     * Each update sends the changes from one time window. The windows overlap by this much, so that no change is missed
     * because of an imprecise timestamp.
     */
    private static final long OVERLAP_MS = 20;

    private final PersistenceTable table;
    private final Map<NodeId, Peer> peers = new ConcurrentHashMap<>();

    private static final class Peer {
        private final Predicate<byte[]> link;
        private final Deque<byte[]> queue = new ArrayDeque<>();

        /** When the last update for this peer was prepared; empty before the first update. */
        private OptionalLong sentAt = OptionalLong.empty();

        Peer(Predicate<byte[]> link) {
            this.link = link;
        }
    }

    public PersistenceExchange(PersistenceTable table) {
        this.table = table;
    }

    /** @param link queues a frame, and returns false if the queue is full */
    public void up(NodeId peer, Predicate<byte[]> link) {
        peers.put(peer, new Peer(link));
    }

    public void down(NodeId peer) {
        peers.remove(peer);
    }

    /** @throws IllegalArgumentException if the frame is malformed */
    public void receive(byte[] frame) {
        table.merge(PersistenceFrames.read(frame));
    }

    /** Removes expired entries and sends changed entries to the peers. Only one thread may call this. */
    public void runRound(LongSupplier clockMillis) {
        long startMs = clockMillis.getAsLong();
        Map<Peer, List<PersistenceEntry>> changes = new HashMap<>();
        peers.values().stream()
                .filter(peer -> peer.queue.isEmpty())
                .forEach(peer -> changes.put(peer, new ArrayList<>()));
        table.sweep((entry, sinceChange) -> changes.forEach((peer, entries) -> {
            if (peer.sentAt.isEmpty()
                    || sinceChange.toMillis() <= clockMillis.getAsLong() - peer.sentAt.getAsLong() + OVERLAP_MS) {
                entries.add(entry);
            }
        }));
        changes.forEach((peer, entries) -> {
            peer.queue.addAll(PersistenceFrames.write(entries));
            // A link either delivers all frames or goes down, so updates need no acknowledgment.
            peer.sentAt = OptionalLong.of(startMs);
        });
        flush();
    }

    public void flush() {
        for (Peer peer : peers.values()) {
            Deque<byte[]> frames = peer.queue;
            for (int i = 0; i < FRAMES_PER_ROUND && !frames.isEmpty() && peer.link.test(frames.element()); i++) {
                frames.remove();
            }
        }
    }
}
