package io.weir.engine.plan;

import io.weir.engine.image.Image.Slice;
import java.util.BitSet;
import java.util.OptionalInt;

/** Allocates ranges of the slots array, first fit. */
final class SliceSpace {

    /** The capacity of the slots map (bpf/abi/config_maps.h). */
    static final int CAPACITY = 4_194_304;

    /** The space that tables of any size may use. The rest is reserved for small tables. */
    private static final int FOR_ANY = CAPACITY / 2;

    private static final int FOR_SMALL = CAPACITY / 4 * 3;
    private static final int SMALL = 1021;
    private static final int SMALLEST = 251;

    private final BitSet taken;
    private int used;

    SliceSpace() {
        this(new BitSet(), 0);
    }

    private SliceSpace(BitSet taken, int used) {
        this.taken = taken;
        this.used = used;
    }

    SliceSpace copy() {
        return new SliceSpace((BitSet) taken.clone(), used);
    }

    void take(Slice slice) {
        used += slice.size() - taken(slice);
        taken.set(slice.offset(), slice.offset() + slice.size());
    }

    void release(Slice slice) {
        used -= taken(slice);
        taken.clear(slice.offset(), slice.offset() + slice.size());
    }

    private int taken(Slice slice) {
        return taken.get(slice.offset(), slice.offset() + slice.size()).cardinality();
    }

    /** Whether a table of this size may be added. Part of the array is reserved for small tables. */
    boolean allows(int size) {
        int after = used + size;
        return after <= (size <= SMALLEST ? CAPACITY : size <= SMALL ? FOR_SMALL : FOR_ANY);
    }

    /** The lowest offset with this many free entries. */
    OptionalInt find(int size) {
        int offset = taken.nextClearBit(0);
        int end = taken.nextSetBit(offset);
        while (end >= 0 && end - offset < size) {
            offset = taken.nextClearBit(end);
            end = taken.nextSetBit(offset);
        }
        return CAPACITY - offset >= size ? OptionalInt.of(offset) : OptionalInt.empty();
    }
}
