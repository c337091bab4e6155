package io.weir.dataplane.upgrade;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.Layout;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Btf;
import io.weir.linux.bpf.Cpus;
import io.weir.linux.bpf.MapInfo;
import io.weir.linux.bpf.MappedArray;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Optional;
import java.util.Set;

/** Copies the entries of one BPF map to another. The source map may have an older version's struct layouts. */
final class MapCopy {

    private static final int BATCH_SIZE = 4096;

    /** The number of structs in a value: one for each CPU in a per-CPU map, else 1. */
    private final int structCount;

    private final BpfMap from;
    private final BpfMap to;
    private final StructCopy keys;
    private final StructCopy values;
    private final MemorySegment zeros;

    private MapCopy(BpfMap from, BpfMap to, StructCopy keys, StructCopy values) {
        this.from = from;
        this.to = to;
        this.structCount = to.info().isPerCpu() ? Cpus.possible() : 1;
        this.keys = keys;
        this.values = values;
        this.zeros = MemorySegment.ofArray(new byte[from.valueSize()]);
    }

    /**
     * Prepares a copy. Returns empty if the two maps are not compatible.
     *
     * @param sameAbi whether both maps have the same struct layouts. If not, fields are matched by name
     * @param skipped the names of the value fields that are not copied
     */
    static Optional<MapCopy> between(
            Btf.MapDeclaration declared, BpfMap from, BpfMap to, boolean sameAbi, Set<String> skipped) {
        MapInfo info = from.info();
        if (info.type() != to.info().type()) {
            return Optional.empty();
        }
        Optional<Layout> keyLayout = declared.key().map(Layout::of);
        Optional<Layout> valueLayout = declared.value().map(Layout::of);
        if (sameAbi) {
            StructCopy keys = StructCopy.plain(info.keySize());
            StructCopy values = valueLayout
                    .map(layout -> StructCopy.without(layout, skipped))
                    .orElseGet(() -> StructCopy.plain(info.valueSize()));
            return Optional.of(new MapCopy(from, to, keys, values));
        }
        Optional<Btf> types = info.btfId() == 0 ? Optional.empty() : Optional.of(OldLayouts.of(from));
        Optional<StructCopy> keys = keyLayout.isEmpty()
                ? plainCopy(info.keySize(), to.keySize())
                : types.flatMap(btf -> btf.struct(info.keyTypeId()))
                        .flatMap(old -> StructCopy.exact(old, keyLayout.get()));
        Optional<StructCopy> values = valueLayout.isEmpty()
                ? plainCopy(info.valueSize(), to.info().valueSize())
                : types.flatMap(btf -> btf.struct(info.valueTypeId()))
                        .map(old -> StructCopy.of(old, valueLayout.get(), skipped));
        return keys.flatMap(key -> values.map(value -> new MapCopy(from, to, key, value)));
    }

    private static Optional<StructCopy> plainCopy(int oldSize, int newSize) {
        return oldSize == newSize ? Optional.of(StructCopy.plain(oldSize)) : Optional.empty();
    }

    /** Copies all entries into a map that is not in use yet. Returns the number of entries that did not fit. */
    int copyAll() {
        if (isArrayOfWords(from) && isArrayOfWords(to) && values.isPlain(Long.BYTES)) {
            // Copy the array in one piece through mmap. Copying a million Maglev entries one by one is slow.
            try (MappedArray source = from.map();
                    MappedArray destination = to.map()) {
                int count = Math.min(source.entries(), destination.entries());
                destination.values(count).copyFrom(source.values(count));
                return 0;
            }
        }
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment batchKeys = arena.allocate((long) BATCH_SIZE * to.keySize(), 8);
            MemorySegment batchValues = arena.allocate((long) BATCH_SIZE * to.valueSize(), 8);
            int[] filled = {0};
            int[] lost = {0};
            from.forEach((oldKey, oldValue) -> {
                if (shouldCopy(oldKey, oldValue)) {
                    keys.copy(oldKey, 0, key(batchKeys, filled[0]), 0, 1);
                    values.copy(oldValue, from.cpuStride(), value(batchValues, filled[0]), to.cpuStride(), structCount);
                    filled[0]++;
                }
                if (filled[0] == BATCH_SIZE) {
                    lost[0] += flush(batchKeys, batchValues, BATCH_SIZE);
                    filled[0] = 0;
                }
            });
            return lost[0] + flush(batchKeys, batchValues, filled[0]);
        }
    }

    private static boolean isArrayOfWords(BpfMap map) {
        return (map.info().flags() & MapInfo.MMAPABLE) != 0 && map.valueSize() == Long.BYTES;
    }

    /** Copies counters, and leaves the destination's other fields unchanged. The destination must not be in use. */
    void copyCounts() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment key = arena.allocate(Math.max(4, to.keySize()), 8);
            MemorySegment value = arena.allocate(to.valueSize(), 8);
            from.forEach((oldKey, oldValue) -> {
                if (shouldCopy(oldKey, oldValue)) {
                    keys.copy(oldKey, 0, key, 0, 1);
                    value.fill((byte) 0);
                    to.lookup(key, value);
                    values.copy(oldValue, from.cpuStride(), value, to.cpuStride(), structCount);
                    to.update(key, value);
                }
            });
        }
    }

    /** Returns the number of entries that did not fit. */
    private int flush(MemorySegment batchKeys, MemorySegment batchValues, int count) {
        if (count == 0) {
            return 0;
        }
        try {
            to.updateAll(batchKeys, batchValues, count);
            return 0;
        } catch (KernelException e) {
            if (!isFull(e)) {
                throw e;
            }
        }
        int lost = 0;
        for (int i = 0; i < count; i++) {
            // Retry each entry of the failed batch. Ignore EEXIST, because the batch may have written some entries.
            try {
                to.update(key(batchKeys, i), value(batchValues, i), to.info().isArray() ? BpfMap.ANY : BpfMap.NO_EXIST);
            } catch (KernelException e) {
                if (isFull(e)) {
                    lost++;
                } else if (e.category() != Errno.Category.EXISTS) {
                    throw e;
                }
            }
        }
        return lost;
    }

    private boolean shouldCopy(MemorySegment oldKey, MemorySegment oldValue) {
        return !to.info().isArray()
                || (oldKey.get(JAVA_INT, 0) < to.info().maxEntries() && oldValue.mismatch(zeros) >= 0);
    }

    private MemorySegment key(MemorySegment batch, int index) {
        return batch.asSlice((long) index * to.keySize(), to.keySize());
    }

    private MemorySegment value(MemorySegment batch, int index) {
        return batch.asSlice((long) index * to.valueSize(), to.valueSize());
    }

    private static boolean isFull(KernelException e) {
        return e.category() == Errno.Category.FULL || e.category() == Errno.Category.NO_MEMORY;
    }
}
