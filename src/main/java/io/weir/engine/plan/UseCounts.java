package io.weir.engine.plan;

import java.util.Arrays;

/** Reference counts, indexed by target or group number. */
final class UseCounts {

    private int[] counts = new int[0];

    UseCounts copy() {
        UseCounts copy = new UseCounts();
        copy.counts = counts.clone();
        return copy;
    }

    int of(int number) {
        return number < counts.length ? counts[number] : 0;
    }

    int add(int number, int more) {
        if (number >= counts.length) {
            counts = Arrays.copyOf(counts, Math.max(number + 1, counts.length * 2));
        }
        counts[number] += more;
        return counts[number];
    }
}
