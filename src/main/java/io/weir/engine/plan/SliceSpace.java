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

    /** All Maglev tables share one array. Large tables may fill it only this far, to leave room for small tables. */
    private static final int FOR_ANY = CAPACITY / 2;

    private static final int FOR_SMALL = CAPACITY / 4 * 3;
    private static final int SMALL = 1021;
    private static final int SMALLEST = 251;

    private final BitSet taken = new BitSet();
    private int used;

    /** For each table size, the offset where the last search ended. All gaps before that offset are too small. */
    private final Map<Integer, Integer> searched = new HashMap<>();

    SliceSpace copy() {
        SliceSpace copy = new SliceSpace();
        copy.taken.or(taken);
        copy.used = used;
        return copy;
    }

    void take(Slice slice) {
        used += slice.size() - taken(slice);
        taken.set(slice.offset(), slice.offset() + slice.size());
    }

    void release(Slice slice) {
        searched.clear();
        used -= taken(slice);
        taken.clear(slice.offset(), slice.offset() + slice.size());
    }

    private int taken(Slice slice) {
        return taken.get(slice.offset(), slice.offset() + slice.size()).cardinality();
    }

    boolean allows(int size) {
        int limit = size <= SMALL ? FOR_SMALL : FOR_ANY;
        return used + size <= (size <= SMALLEST ? CAPACITY : limit);
    }

    OptionalInt find(int size) {
        int offset = taken.nextClearBit(searched.getOrDefault(size, 0));
        int end = taken.nextSetBit(offset);
        while (end >= 0 && end - offset < size) {
            offset = taken.nextClearBit(end);
            end = taken.nextSetBit(offset);
        }
        searched.put(size, offset);
        return CAPACITY - offset >= size ? OptionalInt.of(offset) : OptionalInt.empty();
    }
}
