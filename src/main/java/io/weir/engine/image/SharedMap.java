package io.weir.engine.image;

import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * An immutable map that is split into 1,024 shards by hash. A modified copy shares all unchanged shards with the
 * original. Copying and comparing therefore take time only for the shards that have changed.
 */
public final class SharedMap<K, V> extends AbstractMap<K, V> {

    private static final int SHARD_BITS = 10;

    private final List<Map<K, V>> shards;
    private final int size;

    private SharedMap(List<Map<K, V>> shards, int size) {
        this.shards = shards;
        this.size = size;
    }

    public static <K, V> SharedMap<K, V> empty() {
        return new SharedMap<>(Collections.nCopies(1 << SHARD_BITS, Map.of()), 0);
    }

    public static <K, V> SharedMap<K, V> copyOf(Map<K, V> map) {
        if (map instanceof SharedMap<K, V> shared) {
            return shared;
        }
        Edit<K, V> edit = SharedMap.<K, V>empty().edit();
        map.forEach(edit::put);
        return edit.build();
    }

    /**
     * Returns the entries of {@code map} that may differ from {@code other}. The result has every new or changed entry,
     * and possibly some unchanged ones.
     */
    public static <K, V> Map<K, V> mayDiffer(Map<K, V> map, Map<K, V> other) {
        if (map == other) {
            return Map.of();
        }
        if (!(map instanceof SharedMap<K, V> left) || !(other instanceof SharedMap<K, V> right)) {
            return map;
        }
        Map<K, V> result = new HashMap<>();
        for (int i = 0; i < left.shards.size(); i++) {
            if (left.shards.get(i) != right.shards.get(i)) {
                result.putAll(left.shards.get(i));
            }
        }
        return result;
    }

    public Edit<K, V> edit() {
        return new Edit<>(this);
    }

    private static int shardOf(Object key) {
        return key.hashCode() * 0x9E3779B9 >>> Integer.SIZE - SHARD_BITS;
    }

    @Override
    public int size() {
        return size;
    }

    @Override
    public boolean containsKey(Object key) {
        return shards.get(shardOf(key)).containsKey(key);
    }

    @Override
    public @Nullable V get(Object key) {
        return shards.get(shardOf(key)).get(key);
    }

    @Override
    public void forEach(BiConsumer<? super K, ? super V> action) {
        shards.forEach(shard -> shard.forEach(action));
    }

    @Override
    public Set<Entry<K, V>> entrySet() {
        return new AbstractSet<>() {
            @Override
            public Iterator<Entry<K, V>> iterator() {
                return new Entries();
            }

            @Override
            public int size() {
                return size;
            }
        };
    }

    /** An iterator that returns copies of the entries, so that callers cannot change the map. */
    private final class Entries implements Iterator<Entry<K, V>> {

        private final Iterator<Map<K, V>> remaining = shards.iterator();
        private Iterator<Entry<K, V>> current = Collections.emptyIterator();

        @Override
        public boolean hasNext() {
            while (!current.hasNext() && remaining.hasNext()) {
                current = remaining.next().entrySet().iterator();
            }
            return current.hasNext();
        }

        @Override
        public Entry<K, V> next() {
            if (!hasNext()) {
                throw new NoSuchElementException();
            }
            return Entry.copyOf(current.next());
        }
    }

    /** A mutable copy of a {@link SharedMap}, which copies parts of the original only when they are written. */
    public static final class Edit<K, V> {
        private final SharedMap<K, V> original;
        private List<Map<K, V>> shards;
        private final BitSet copied = new BitSet();
        private int size;

        private Edit(SharedMap<K, V> original) {
            this.original = original;
            this.shards = original.shards;
            this.size = original.size;
        }

        public @Nullable V get(K key) {
            return shards.get(shardOf(key)).get(key);
        }

        /** Sets a key's value, and returns the previous value. Passing null removes the key. */
        public @Nullable V put(K key, @Nullable V value) {
            int shard = shardOf(key);
            V old = shards.get(shard).get(key);
            if (value == null && old != null) {
                writable(shard).remove(key);
                size--;
            } else if (value != null && !value.equals(old)) {
                writable(shard).put(key, value);
                size += old == null ? 1 : 0;
            }
            return old;
        }

        public @Nullable V remove(K key) {
            return put(key, null);
        }

        private Map<K, V> writable(int index) {
            if (copied.isEmpty()) {
                shards = new ArrayList<>(shards);
            }
            if (!copied.get(index)) {
                copied.set(index);
                shards.set(index, new HashMap<>(shards.get(index)));
            }
            return shards.get(index);
        }

        /** Returns the changed map, or the original if nothing changed. This editor must not be used afterwards. */
        public SharedMap<K, V> build() {
            return copied.isEmpty() ? original : new SharedMap<>(shards, size);
        }
    }
}
