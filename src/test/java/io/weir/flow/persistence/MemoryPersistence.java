// SPDX-License-Identifier: Apache-2.0
package io.weir.flow.persistence;

import io.weir.model.Endpoint;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;

/** An in-memory session persistence table. It behaves like the data path's table, but uses the test's clock. */
public final class MemoryPersistence implements PersistenceTable {

    private record Stored(Optional<Endpoint> server, long createdAt, long expiresAt, long changedAt) {}

    private final Map<PersistenceEntry.Key, Stored> entries = new LinkedHashMap<>();
    private final LongSupplier clock;

    /** @param clock the time in milliseconds */
    public MemoryPersistence(LongSupplier clock) {
        this.clock = clock;
    }

    /** Stores the server that a client is bound to, as the data path does when the client connects. */
    public synchronized void bind(PersistenceEntry.Key key, Endpoint server, Duration timeout) {
        put(new PersistenceEntry(key, Optional.of(server), Duration.ZERO, timeout), clock.getAsLong());
    }

    public synchronized Optional<PersistenceEntry> get(PersistenceEntry.Key key) {
        long now = clock.getAsLong();
        return Optional.ofNullable(entries.get(key))
                .filter(stored -> stored.expiresAt() > now)
                .map(stored -> new PersistenceEntry(
                        key,
                        stored.server(),
                        Duration.ofMillis(now - stored.createdAt()),
                        Duration.ofMillis(stored.expiresAt() - now)));
    }

    @Override
    public synchronized void sweep(BiConsumer<PersistenceEntry, Duration> visitor) {
        entries.keySet().removeIf(key -> get(key).isEmpty());
        entries.forEach((key, stored) ->
                visitor.accept(get(key).orElseThrow(), Duration.ofMillis(clock.getAsLong() - stored.changedAt())));
    }

    @Override
    public synchronized void merge(List<PersistenceEntry> peerEntries) {
        for (PersistenceEntry peerEntry : peerEntries) {
            get(peerEntry.key())
                    .ifPresentOrElse(
                            own -> put(
                                    own.merged(peerEntry),
                                    entries.get(own.key()).changedAt()),
                            () -> put(peerEntry, Integer.MIN_VALUE));
        }
    }

    @Override
    public synchronized void clear(List<PersistenceEntry> cleared) {
        cleared.forEach(entry -> put(
                new PersistenceEntry(entry.key(), Optional.empty(), Duration.ZERO, entry.ttl()), clock.getAsLong()));
    }

    private void put(PersistenceEntry entry, long changedAt) {
        long now = clock.getAsLong();
        entries.put(
                entry.key(),
                new Stored(
                        entry.server(),
                        now - entry.age().toMillis(),
                        now + entry.ttl().toMillis(),
                        changedAt));
    }
}
