package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.Errno;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.function.BiPredicate;

/**
 * Reads the entries of a map in batches (slices) of one system call each, and lets the caller pause between batches.
 * Entries that are added or removed during the iteration may be missed. This class is not thread-safe.
 */
public final class MapSlices implements AutoCloseable {

    private static final NativeFunction LOOKUP = NativeFunction.libbpfInt(
            "bpf_map_lookup_batch", JAVA_INT, ADDRESS, ADDRESS, ADDRESS, ADDRESS, ADDRESS, ADDRESS);
    private static final int ENOTSUPP = 524;

    private final Arena arena = Arena.ofConfined();
    private final BpfMap map;
    private final int maxEntries;
    private final MemorySegment cursor;
    private MemorySegment inCursor = MemorySegment.NULL;
    private final MemorySegment count = arena.allocate(JAVA_INT);
    private int capacity;
    private MemorySegment keys;
    private MemorySegment values;
    private boolean finished;

    MapSlices(BpfMap map, int firstEntries, int maxEntries) {
        this.map = map;
        this.maxEntries = Math.clamp(map.info().maxEntries(), 1, maxEntries);
        // The kernel keeps its position in the cursor: a bucket number for a hash map, or a key for an LPM trie.
        this.cursor = arena.allocate(Math.max(8, map.keySize()), 8);
        allocate(Math.min(firstEntries, this.maxEntries));
    }

    public boolean hasNext() {
        return !finished;
    }

    public void walk(BiPredicate<MemorySegment, MemorySegment> visitor) {
        while (!finished) {
            next(visitor);
        }
    }

    /**
     * Passes the entries of the next batch to the visitor, until the visitor returns false. The memory segments are
     * valid only during the visitor's call.
     *
     * @throws io.weir.linux.KernelException with EOPNOTSUPP, before any entry is visited, if the map does not support
     *     batches
     */
    public void next(BiPredicate<MemorySegment, MemorySegment> visitor) {
        if (inCursor.equals(cursor) && capacity < maxEntries) {
            allocate(maxEntries);
        }
        int result = read();
        while (result == -Errno.ENOSPC) {
            // A single hash bucket has more entries than the buffer holds, so retry with a larger buffer.
            allocate(capacity * 2);
            result = read();
        }
        finished = result == -Errno.ENOENT;
        if (result < 0 && !finished) {
            throw map.error("reading entries of", isUnsupported(result) ? -Errno.EOPNOTSUPP : result);
        }
        inCursor = cursor;
        int entries = count.get(JAVA_INT, 0);
        for (int i = 0; i < entries; i++) {
            if (!visitor.test(slice(keys, i, map.keySize()), slice(values, i, map.valueSize()))) {
                finished = true;
                return;
            }
        }
    }

    private int read() {
        count.set(JAVA_INT, 0, capacity);
        return LOOKUP.call(map.descriptor(), inCursor, cursor, keys, values, count, MemorySegment.NULL);
    }

    private void allocate(int entries) {
        capacity = entries;
        keys = arena.allocate((long) entries * map.keySize(), 8);
        values = arena.allocate((long) entries * map.valueSize(), 8);
    }

    static boolean isUnsupported(int result) {
        return result == -ENOTSUPP || result == -Errno.EOPNOTSUPP || result == -Errno.EINVAL;
    }

    static MemorySegment slice(MemorySegment array, int index, int bytes) {
        return array.asSlice((long) index * bytes, bytes);
    }

    @Override
    public void close() {
        arena.close();
    }
}
