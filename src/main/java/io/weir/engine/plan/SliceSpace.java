package io.weir.engine.plan;

import io.weir.engine.image.Image.Slice;
import io.weir.engine.image.MapLimits;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.OptionalInt;

/** A first-fit allocator for the BPF array that holds all Maglev tables. */
final class SliceSpace {

    static final int CAPACITY = MapLimits.WEIR_SLOTS;

    /** Large Maglev tables may fill only half of the shared array, to leave room for small tables. */
    private static final int LARGE_TABLE_LIMIT = CAPACITY / 2;

    private static final int SMALL_TABLE_LIMIT = CAPACITY / 4 * 3;
    private static final int SMALL_SIZE = 1021;
    private static final int MIN_SIZE = 251;

    private final BitSet taken = new BitSet();
    private int used;

    /** For each table size, the offset where the last search ended. All gaps before that offset are too small. */
    private final Map<Integer, Integer> searchStart = new HashMap<>();

    SliceSpace copy() {
        SliceSpace copy = new SliceSpace();
        copy.taken.or(taken);
        copy.used = used;
        return copy;
    }

    void take(Slice slice) {
        used += slice.size() - usedSlots(slice);
        taken.set(slice.offset(), slice.offset() + slice.size());
    }

    void release(Slice slice) {
        searchStart.clear();
        used -= usedSlots(slice);
        taken.clear(slice.offset(), slice.offset() + slice.size());
    }

    private int usedSlots(Slice slice) {
        return taken.get(slice.offset(), slice.offset() + slice.size()).cardinality();
    }

    boolean allows(int size) {
        int limit = size <= SMALL_SIZE ? SMALL_TABLE_LIMIT : LARGE_TABLE_LIMIT;
        return used + size <= (size <= MIN_SIZE ? CAPACITY : limit);
    }

    OptionalInt find(int size) {
        int offset = taken.nextClearBit(searchStart.getOrDefault(size, 0));
        int end = taken.nextSetBit(offset);
        while (end >= 0 && end - offset < size) {
            offset = taken.nextClearBit(end);
            end = taken.nextSetBit(offset);
        }
        searchStart.put(size, offset);
        return CAPACITY - offset >= size ? OptionalInt.of(offset) : OptionalInt.empty();
    }
}
