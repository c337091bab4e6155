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
 * Keeps the persistence tables of all nodes equal. When a peer's link comes up, it gets the whole table, and then this
 * node's changes in periodic rounds. A link delivers all frames or goes down, so nothing is acknowledged. Between
 * rounds, a peer knows a new client only from its replicated connection.
 */
public final class PersistenceExchange {
    /** The maximum number of frames sent at once, so that flows on the same link do not wait behind a whole table. */
    private static final int FRAMES_IN_ROUND = 16;

    /** Rounds overlap by more than one tick of the data path's clock, so that no change is missed. */
    private static final long OVERLAP_MS = 20;

    private final PersistenceTable table;
    private final Map<NodeId, Peer> peers = new ConcurrentHashMap<>();

    private static final class Peer {
        private final Predicate<byte[]> link;
        private final Deque<byte[]> waiting = new ArrayDeque<>();

        /** The start of the last round that queued entries for this peer; empty before the first. */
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

    /**
     * Removes expired entries and sends changes to the peers. Must be called by one thread only.
     *
     * @param clock the time in milliseconds
     */
    public void round(LongSupplier clock) {
        long began = clock.getAsLong();
        Map<Peer, List<PersistenceEntry>> changes = new HashMap<>();
        peers.values().stream()
                .filter(peer -> peer.waiting.isEmpty())
                .forEach(peer -> changes.put(peer, new ArrayList<>()));
        table.sweep((entry, unchanged) -> changes.forEach((peer, entries) -> {
            if (peer.sentAt.isEmpty()
                    || unchanged.toMillis() <= clock.getAsLong() - peer.sentAt.getAsLong() + OVERLAP_MS) {
                entries.add(entry);
            }
        }));
        changes.forEach((peer, entries) -> {
            peer.waiting.addAll(PersistenceFrames.write(entries));
            peer.sentAt = OptionalLong.of(began);
        });
        flush();
    }

    /** Sends more of the frames that the last round has queued. */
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
