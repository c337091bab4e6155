// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.flows;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.PoolAbi.Persistence;
import io.weir.dataplane.abi.PoolAbi.PersistenceKey;
import io.weir.flow.persistence.PersistenceEntry;
import io.weir.flow.persistence.PersistenceEntry.Key;
import io.weir.flow.persistence.PersistenceTable;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * The session persistence table in the kernel. A write from Java may overwrite a concurrent update by the data path.
 * The loss is temporary, because the data path periodically refreshes the entries of all open flows.
 *
 * @param clock the current time in jiffies
 */
public record KernelPersistence(BpfMap map, Jiffies jiffies, LongSupplier clock) implements PersistenceTable {
    /**
     * How far to backdate the change time of an entry received from a peer. Only recent changes are replicated, so the
     * backdated entry is not sent back to the peer.
     */
    private static final int BACKDATE_JIFFIES = 1 << 24;

    @Override
    public void sweep(BiConsumer<PersistenceEntry, Duration> visitor) {
        long now = clock.getAsLong();
        List<Key> expired = new ArrayList<>();
        map.forEach((key, value) -> entry(key(key), value, now)
                .ifPresentOrElse(
                        entry -> visitor.accept(entry, jiffies.since(Persistence.CHANGED.get(value), now)),
                        () -> expired.add(key(key))));
        forEach(expired, key -> key, (key, struct, value) -> {
            if (map.lookup(struct, value) && entry(key, value, now).isEmpty()) {
                map.delete(struct);
            }
        });
    }

    @Override
    public void merge(List<PersistenceEntry> received) {
        long now = clock.getAsLong();
        forEach(received, PersistenceEntry::key, (remote, struct, value) -> {
            Optional<PersistenceEntry> local =
                    map.lookup(struct, value) ? entry(remote.key(), value, now) : Optional.empty();
            PersistenceEntry merged = local.map(known -> known.merged(remote)).orElse(remote);
            if (!local.equals(Optional.of(merged))) {
                long changed = local.isPresent() ? Persistence.CHANGED.get(value) : now - BACKDATE_JIFFIES;
                put(struct, value, merged, now, changed);
            }
        });
    }

    @Override
    public void clear(List<PersistenceEntry> cleared) {
        long now = clock.getAsLong();
        forEach(cleared, PersistenceEntry::key, (old, struct, value) -> {
            PersistenceEntry empty = new PersistenceEntry(old.key(), Optional.empty(), Duration.ZERO, old.ttl());
            put(struct, value, empty, now, now);
        });
    }

    private interface EntryAction<T> {
        void apply(T item, MemorySegment struct, MemorySegment value);
    }

    private static <T> void forEach(List<T> items, Function<T, Key> keyOf, EntryAction<T> action) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment struct = PersistenceKey.LAYOUT.allocate(arena);
            MemorySegment value = Persistence.LAYOUT.allocate(arena);
            for (T item : items) {
                Key key = keyOf.apply(item);
                Cidr client = key.client();
                Addresses.write(struct.fill((byte) 0), PersistenceKey.CLIENT, PersistenceKey.FAMILY, client.address());
                PersistenceKey.GROUP.set(struct, key.group());
                PersistenceKey.PREFIX.set(struct, client.prefixLength());
                action.apply(item, struct, value);
            }
        }
    }

    private void put(MemorySegment key, MemorySegment value, PersistenceEntry entry, long now, long changed) {
        value.fill((byte) 0);
        entry.server().ifPresent(server -> {
            Addresses.write(value, Persistence.ADDRESS, Persistence.FAMILY, server.address());
            Persistence.PORT.set(value, server.port());
        });
        Persistence.SINCE.set(value, now - jiffies.of(entry.age()));
        Persistence.EXPIRES.set(value, now + jiffies.of(entry.ttl()));
        Persistence.CHANGED.set(value, changed);
        try {
            map.update(key, value);
        } catch (KernelException refused) {
            if (refused.category() != Errno.Category.FULL) {
                throw refused;
            }
        }
    }

    private static Key key(MemorySegment struct) {
        IpAddress client = Addresses.read(struct, PersistenceKey.CLIENT, PersistenceKey.FAMILY);
        return new Key(PersistenceKey.GROUP.getInt(struct), new Cidr(client, PersistenceKey.PREFIX.getInt(struct)));
    }

    private Optional<PersistenceEntry> entry(Key key, MemorySegment value, long now) {
        Duration ttl = jiffies.since(now, Persistence.EXPIRES.get(value));
        Optional<Endpoint> server = Addresses.find(value, Persistence.ADDRESS, Persistence.FAMILY)
                .map(address -> new Endpoint(address, Optional.empty(), Persistence.PORT.getInt(value)));
        Duration age = jiffies.since(Persistence.SINCE.get(value), now);
        return ttl.isZero() ? Optional.empty() : Optional.of(new PersistenceEntry(key, server, age, ttl));
    }
}
