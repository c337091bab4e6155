package io.weir.engine.plan;

import java.util.Arrays;
import java.util.BitSet;
import java.util.function.IntPredicate;

/** The allocated target or group ids, with reference counts. A count of zero does not free an id by itself. */
final class NumberPool {

    final BitSet taken = new BitSet();
    private int[] counts = new int[0];

    NumberPool copy() {
        NumberPool copy = new NumberPool();
        copy.taken.or(taken);
        copy.counts = counts.clone();
        return copy;
    }

    int nextFree(IntPredicate isInMaps) {
        int number = taken.nextClearBit(Ids.FIRST);
        while (isInMaps.test(number)) {
            number = taken.nextClearBit(number + 1);
        }
        return number;
    }

    int uses(int number) {
        return number < counts.length ? counts[number] : 0;
    }

    int addUses(int number, int delta) {
        if (number >= counts.length) {
            counts = Arrays.copyOf(counts, Math.max(number + 1, counts.length * 2));
        }
        counts[number] += delta;
        return counts[number];
    }
}
