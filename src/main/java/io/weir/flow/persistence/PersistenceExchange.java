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
 * Keeps the tables of all nodes alike. A peer whose link has come up gets the whole table, and from then on what this node has changed.
 * A link delivers all frames or goes down, so nothing is acknowledged. Until a round has told it, a peer knows a new client from the copy
 * of its connection.
 */
public final class PersistenceExchange {
    /** The link is shared with flows, which must not wait behind a whole table. */
    private static final int FRAMES_IN_ROUND = 16;

    /** More than a tick of the data path's clock. */
    private static final long OVERLAP_MS = 20;

    private final PersistenceTable table;
    private final Map<NodeId, Peer> peers = new ConcurrentHashMap<>();

    private static final class Peer {
        private final Predicate<byte[]> link;
        private final Deque<byte[]> waiting = new ArrayDeque<>();

        /** When the round began whose entries it gets or has; empty before the first. */
        private OptionalLong toldAt = OptionalLong.empty();

        Peer(Predicate<byte[]> link) {
            this.link = link;
        }
    }

    public PersistenceExchange(PersistenceTable table) {
        this.table = table;
    }

    /** @param link queues a frame, unless it is full */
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

    /**
     * Removes expired entries, and tells the peers of changes. For one thread.
     *
     * @param clock in milliseconds
     */
    public void round(LongSupplier clock) {
        long began = clock.getAsLong();
        Map<Peer, List<PersistenceEntry>> news = new HashMap<>();
        peers.values().stream()
                .filter(peer -> peer.waiting.isEmpty())
                .forEach(peer -> news.put(peer, new ArrayList<>()));
        table.sweep((entry, unchanged) -> news.forEach((peer, entries) -> {
            if (peer.toldAt.isEmpty()
                    || unchanged.toMillis() <= clock.getAsLong() - peer.toldAt.getAsLong() + OVERLAP_MS) {
                entries.add(entry);
            }
        }));
        news.forEach((peer, entries) -> {
            peer.waiting.addAll(PersistenceFrames.write(entries));
            peer.toldAt = OptionalLong.of(began);
        });
        flush();
    }

    /** Sends more of what the last round has left waiting. */
    public void flush() {
        for (Peer peer : peers.values()) {
            for (int i = 0;
                    i < FRAMES_IN_ROUND && !peer.waiting.isEmpty() && peer.link.test(peer.waiting.element());
                    i++) {
                peer.waiting.remove();
            }
        }
    }
}
