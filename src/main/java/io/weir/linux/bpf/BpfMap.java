package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.Libbpf;
import io.weir.linux.Libc;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.Function;

/**
 * A BPF map in the kernel. This object owns a file descriptor for it. Keys and values are memory segments of {@link
 * #keySize} and {@link #valueSize} bytes. Concurrent calls are as safe as the underlying bpf(2) calls.
 */
public final class BpfMap extends BpfHandle {

    public static final long ANY = 0;

    public static final long NO_EXIST = 1;

    private static final MethodHandle LOOKUP = NativeFunction.fastHandle("bpf_map_lookup_elem");
    private static final MethodHandle UPDATE = NativeFunction.fastHandle("bpf_map_update_elem");
    private static final MethodHandle DELETE = NativeFunction.fastHandle("bpf_map_delete_elem");
    private static final MethodHandle NEXT = NativeFunction.fastHandle("bpf_map_get_next_key");
    private static final NativeFunction UPDATE_BATCH =
            NativeFunction.libbpfInt("bpf_map_update_batch", JAVA_INT, ADDRESS, ADDRESS, ADDRESS, ADDRESS);
    private static final NativeFunction CREATE =
            NativeFunction.libbpfInt("bpf_map_create", JAVA_INT, ADDRESS, JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS);

    /** BPF_F_INNER_MAP, plus BPF_F_MMAPABLE to make the values start at a page boundary. */
    private static final int INNER_FLAGS = 1 << 12 | 1 << 10;

    /** Entries are read in batches for speed: millions per second, compared with 500,000 for single reads. */
    private static final int ENTRIES_PER_BATCH = 4096;

    /** The first batch is small, because most hash maps are nearly empty and zeroing a large buffer is slow. */
    private static final int ENTRIES_IN_FIRST_BATCH = 128;

    private final MapInfo info;
    private final int valueSize;

    BpfMap(int descriptor) {
        super(descriptor);
        this.info = KernelInfo.map(descriptor);
        // A per-CPU map has one value for each possible CPU, each padded to a multiple of 8 bytes.
        this.valueSize = info.isPerCpu() ? cpuStride() * Cpus.possible() : info.valueSize();
    }

    public static BpfMap open(Path pin) {
        return new BpfMap(Pins.open(pin));
    }

    /**
     * Creates an array that can be stored in a map of maps. The array may have any number of entries, regardless of the
     * size that the outer map declares for its inner maps.
     */
    public static BpfMap innerArray(String name, int valueSize, int entries) {
        return array(name, valueSize, entries, INNER_FLAGS);
    }

    /** Creates an array with the given {@code BPF_F_*} flags. */
    public static BpfMap array(String name, int valueSize, int entries, int flags) {
        MemorySegment options = Libbpf.options(32); // struct bpf_map_create_opts, leading fields only
        options.set(JAVA_INT, 28, flags);
        return new BpfMap(
                CREATE.check("creating map " + name, MapInfo.ARRAY, name, Integer.BYTES, valueSize, entries, options));
    }

    public MapInfo info() {
        return info;
    }

    public String name() {
        return info.name();
    }

    public int keySize() {
        return info.keySize();
    }

    /** Returns the size of a value in bytes. For a per-CPU map, this is the total for all possible CPUs. */
    public int valueSize() {
        return valueSize;
    }

    /** Returns the distance in bytes between the values of consecutive CPUs in a per-CPU map. */
    public int cpuStride() {
        return roundUp(info.valueSize());
    }

    /** Copies the value for a key into {@code value}. Returns false and copies nothing if the key does not exist. */
    public boolean lookup(MemorySegment key, MemorySegment value) {
        checkValueSize(value);
        try {
            return wasFound("reading", (int) LOOKUP.invokeExact(descriptor(), key, value, 0L));
        } catch (Throwable t) {
            throw rethrow(t);
        }
    }

    public MemorySegment firstValue(Arena arena) {
        MemorySegment value = arena.allocate(valueSize, 8);
        lookup(arena.allocateFrom(JAVA_INT, 0), value);
        return value;
    }

    /** @param flags {@link #ANY} to create or replace the entry, or {@link #NO_EXIST} to only create it */
    public void update(MemorySegment key, MemorySegment value, long flags) {
        checkValueSize(value);
        int result;
        try {
            result = (int) UPDATE.invokeExact(descriptor(), key, value, flags);
        } catch (Throwable t) {
            throw rethrow(t);
        }
        if (result < 0) {
            throw error("writing", result);
        }
    }

    public void update(MemorySegment key, MemorySegment value) {
        update(key, value, ANY);
    }

    /** Returns a copy of the key's value, or all zeros if the key is missing. The key may be on the Java heap. */
    public MemorySegment get(MemorySegment key) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(roundUp(valueSize), 8);
            lookup(NativeFunction.offHeap(key, arena), value);
            return MemorySegment.ofArray(value.toArray(JAVA_LONG)).asSlice(0, valueSize);
        }
    }

    public MemorySegment get(int key) {
        return get(word(key));
    }

    /** Creates or replaces an entry. The key and the value may be on the heap. */
    public void put(MemorySegment key, MemorySegment value) {
        try (Arena arena = Arena.ofConfined()) {
            update(NativeFunction.offHeap(key, arena), NativeFunction.offHeap(value, arena));
        }
    }

    public void put(int key, MemorySegment value) {
        put(word(key), value);
    }

    /** Deletes a key, if it exists. The key may be on the heap. */
    public void remove(MemorySegment key) {
        try (Arena arena = Arena.ofConfined()) {
            delete(NativeFunction.offHeap(key, arena));
        }
    }

    public void remove(int key) {
        remove(word(key));
    }

    /** Deletes the matching entries. The whole map is read before the first deletion. */
    public void removeIf(BiPredicate<MemorySegment, MemorySegment> filter) {
        List<byte[]> keys = new ArrayList<>();
        forEach((key, value) -> {
            if (filter.test(key, value)) {
                keys.add(key.toArray(JAVA_BYTE));
            }
        });
        keys.forEach(key -> remove(MemorySegment.ofArray(key)));
    }

    /**
     * Replaces the keys of a map that serves as a set. New keys are added before old keys are deleted, so that
     * concurrent lookups never see a gap.
     */
    public <K> void replaceKeys(Collection<K> items, Function<K, MemorySegment> encode) {
        Set<ByteBuffer> stale = new HashSet<>();
        forEach((key, _) -> stale.add(ByteBuffer.wrap(key.toArray(JAVA_BYTE))));
        for (K item : items) {
            MemorySegment key = encode.apply(item);
            if (!stale.remove(ByteBuffer.wrap(key.toArray(JAVA_BYTE)))) {
                put(key, word(1));
            }
        }
        stale.forEach(key -> remove(MemorySegment.ofArray(key.array())));
    }

    /** Returns the map's keys as a new mutable set. The keys must be 32 bits wide. */
    public Set<Integer> intKeys() {
        Set<Integer> keys = new HashSet<>();
        forEach((key, _) -> keys.add(key.get(JAVA_INT, 0)));
        return keys;
    }

    public static MemorySegment word(int number) {
        return MemorySegment.ofArray(new int[] {number});
    }

    public boolean delete(MemorySegment key) {
        try {
            return wasFound("deleting from", (int) DELETE.invokeExact(descriptor(), key, MemorySegment.NULL, 0L));
        } catch (Throwable t) {
            throw rethrow(t);
        }
    }

    /** Copies the key after {@code key} into {@code next}; returns false at the end. A NULL key gets the first key. */
    public boolean nextKey(MemorySegment key, MemorySegment next) {
        try {
            return wasFound("walking", (int) NEXT.invokeExact(descriptor(), key, next, 0L));
        } catch (Throwable t) {
            throw rethrow(t);
        }
    }

    /**
     * Visits all entries in batches. Entries that are added or removed in the meantime may be missed. The memory that
     * the consumer gets is only valid during the call.
     */
    public void forEach(BiConsumer<MemorySegment, MemorySegment> consumer) {
        try (MapSlices slices = new MapSlices(this, ENTRIES_IN_FIRST_BATCH, ENTRIES_PER_BATCH)) {
            slices.walk((key, value) -> {
                consumer.accept(key, value);
                return true;
            });
        } catch (KernelException failure) {
            if (failure.errno() != Errno.EOPNOTSUPP) {
                throw failure;
            }
            walkOneByOne(consumer);
        }
    }

    private void walkOneByOne(BiConsumer<MemorySegment, MemorySegment> visitor) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment key = arena.allocate(keySize(), 8);
            MemorySegment next = arena.allocate(keySize(), 8);
            MemorySegment value = arena.allocate(valueSize, 8);
            boolean hasMore = nextKey(MemorySegment.NULL, next);
            while (hasMore) {
                key.copyFrom(next);
                // Read the next key before the visitor runs, because the visitor may delete the current key. Given a
                // deleted key, nextKey() would go back to the first key of the map.
                hasMore = nextKey(key, next);
                if (lookup(key, value)) {
                    visitor.accept(key, value);
                }
            }
        }
    }

    /** Returns an iterator that reads about {@code entries} entries at a time. The map must support batch lookups. */
    public MapSlices slices(int entries) {
        return new MapSlices(this, entries, entries);
    }

    /** Writes {@code count} entries in one batch. {@code keys} and {@code values} are packed arrays. */
    public void updateAll(MemorySegment keys, MemorySegment values, int count) {
        MemorySegment options = Libbpf.options(24); // 24 is the size of struct bpf_map_batch_opts
        int result = UPDATE_BATCH.call(descriptor(), keys, values, NativeFunction.ints(count), options);
        if (MapSlices.isUnsupported(result)) {
            for (int i = 0; i < count; i++) {
                update(MapSlices.slice(keys, i, keySize()), MapSlices.slice(values, i, valueSize));
            }
        } else if (result < 0) {
            throw error("writing " + count + " entries of", result);
        }
    }

    /** Maps an array into memory. The array must have been created with BPF_F_MMAPABLE. */
    public MappedArray map() {
        return new MappedArray(this);
    }

    /** Returns a second handle for this map with its own descriptor. The caller must close it. */
    public BpfMap duplicate() {
        return new BpfMap(Libc.duplicate(descriptor()));
    }

    @Override
    public String toString() {
        return "map " + name() + " (" + info.id() + ")";
    }

    KernelException error(String operation, int errno) {
        return new KernelException(operation + " map " + name(), errno);
    }

    private boolean wasFound(String operation, int result) {
        if (result < 0 && result != -Errno.ENOENT) {
            throw error(operation, result);
        }
        return result == 0;
    }

    private void checkValueSize(MemorySegment value) {
        if (value.byteSize() < valueSize) {
            throw new IllegalArgumentException(
                    "a value of " + this + " has " + valueSize + " bytes, not " + value.byteSize());
        }
    }

    static RuntimeException rethrow(Throwable t) {
        return t instanceof RuntimeException runtime ? runtime : NativeFunction.failed("libbpf", t);
    }

    private static int roundUp(int bytes) {
        return (bytes + 7) / 8 * 8;
    }
}
