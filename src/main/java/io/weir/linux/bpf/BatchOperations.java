package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.function.BiPredicate;

/**
 * Reads, writes or deletes many map entries with one system call: millions of entries a second instead of half a
 * million. Maps without batch support are handled entry by entry.
 */
final class BatchOperations {

    private static final int ENTRIES_PER_SLICE = 4096;
    private static final NativeFunction UPDATE =
            NativeFunction.libbpfInt("bpf_map_update_batch", JAVA_INT, ADDRESS, ADDRESS, ADDRESS, ADDRESS);

    private BatchOperations() {}

    static void walk(BpfMap map, BiPredicate<MemorySegment, MemorySegment> visitor) {
        if (inBatches(map, visitor)) {
            return;
        }
        try (Arena arena = Arena.ofConfined()) {
            oneByOne(map, visitor, arena);
        }
    }

    static void updateAll(BpfMap map, MemorySegment keys, MemorySegment values, int count) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment done = arena.allocateFrom(JAVA_INT, count);
            MemorySegment options = arena.allocate(24, 8);
            options.set(JAVA_LONG, 0, 24);
            int result = UPDATE.call(map.descriptor(), keys, values, done, options);
            if (MapSlices.isUnsupported(result)) {
                for (int i = 0; i < count; i++) {
                    map.update(MapSlices.slice(keys, i, map.keySize()), MapSlices.slice(values, i, map.valueSize()));
                }
            } else if (result < 0) {
                throw map.failed("writing " + count + " entries of", result);
            }
        }
    }

    /** @return false if the map does not support batches; the visitor has seen no entry then */
    private static boolean inBatches(BpfMap map, BiPredicate<MemorySegment, MemorySegment> visitor) {
        try (MapSlices slices = new MapSlices(map, ENTRIES_PER_SLICE)) {
            while (slices.hasNext()) {
                slices.next(visitor);
            }
            return true;
        } catch (KernelException failed) {
            if (failed.errno() != Errno.EOPNOTSUPP) {
                throw failed;
            }
            return false;
        }
    }

    private static void oneByOne(BpfMap map, BiPredicate<MemorySegment, MemorySegment> visitor, Arena arena) {
        MemorySegment key = arena.allocate(map.keySize(), 8);
        MemorySegment next = arena.allocate(map.keySize(), 8);
        MemorySegment value = arena.allocate(map.valueSize(), 8);
        boolean more = map.nextKey(MemorySegment.NULL, next);
        while (more) {
            key.copyFrom(next);
            // Read the next key first: the visitor may delete this entry, and then the kernel would start again at the
            // first key.
            more = map.nextKey(key, next);
            if (map.lookup(key, value) && !visitor.test(key, value)) {
                return;
            }
        }
    }
}
