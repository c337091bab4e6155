package io.weir.policy;

import java.util.Comparator;
import java.util.List;

/**
 * The number of slots of a Maglev table. Sizes are primes, as the permutations require, and about double with each
 * step. So a growing group rarely changes size, which would remap nearly all new connections. The largest is 655,373,
 * the paper's large table.
 */
public final class TableSize {

    private static final List<Integer> SIZES =
            List.of(251, 1021, 4099, 8209, 16411, 32771, 65537, 131101, 262147, 524309, 655373);

    private static final int USUAL_MINIMUM = 4099;

    /** With 100 slots for the smallest share, rounding changes that share by at most 0.5 %. */
    private static final int SLOTS_PER_SHARE = 100;

    /** Above this many targets the table size is capped, because filling the largest table would take 30 ms. */
    private static final int MANY_TARGETS = 64;

    private static final int LARGEST_FOR_MANY = 262147;

    private TableSize() {}

    /**
     * The possible sizes of a table, best first; later ones are used only if slots run out. One target needs one slot.
     * Otherwise, the best size is the smallest prime that is at least 4,099, at least 100 for each target, and gives at least 100
     * slots to the smallest weight, up to the largest prime (655,373; 262,147 for more than 64 targets). Then follow all smaller
     * primes with at least one slot for each target.
     *
     * @param weights the configured weights of all targets, also of excluded ones: an exclusion must not change the size
     */
    public static List<Integer> choices(int[] weights) {
        if (weights.length == 1) {
            return List.of(1);
        }
        int best = best(weights);
        return SIZES.stream()
                .filter(size -> size <= best && size >= weights.length)
                .sorted(Comparator.reverseOrder())
                .toList();
    }

    private static int best(int[] weights) {
        long total = 0;
        int smallest = Integer.MAX_VALUE;
        for (int weight : weights) {
            total += weight;
            smallest = weight == 0 ? smallest : Math.min(smallest, weight);
        }
        long wanted = Math.max(
                Math.max(USUAL_MINIMUM, (long) SLOTS_PER_SHARE * weights.length),
                Math.ceilDiv(SLOTS_PER_SHARE * total, smallest));
        int largest = weights.length > MANY_TARGETS ? LARGEST_FOR_MANY : SIZES.getLast();
        return SIZES.stream()
                .filter(size -> size >= wanted && size <= largest)
                .findFirst()
                .orElse(largest);
    }
}
