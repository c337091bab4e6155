package io.weir.policy;

import java.util.ArrayList;
import java.util.List;

/**
 * Chooses the number of slots of a Maglev table: a prime of at most 655,373, as in the Maglev paper. The available
 * sizes are far apart to make resizing rare, because a resize maps nearly every hash to a different slot.
 */
public final class TableSize {

    private static final List<Integer> SIZES =
            List.of(251, 1021, 4099, 8209, 16411, 32771, 65537, 131101, 262147, 524309, 655373);

    private static final int PREFERRED_MIN = 4099;

    /** With at least this many slots per target, rounding changes a target's share by at most about 0.5 %. */
    private static final int SLOTS_PER_SHARE = 100;

    /** With more targets than this, we cap the table size, because large tables are slow to fill. */
    private static final int MANY_TARGETS = 64;

    private static final int LARGEST_FOR_MANY = 262147;

    private TableSize() {}

    /**
     * Returns the possible table sizes, best first. The best size is large enough to represent the weights accurately.
     * The smaller sizes that follow are fallbacks for when the BPF map is nearly full. Every size has at least one slot
     * per target.
     *
     * @param weights the configured weights of all targets. Include targets that are out of service, so that a failure
     *     or a drain does not change the table size
     */
    public static List<Integer> choices(int[] weights) {
        if (weights.length == 1) {
            return List.of(1);
        }
        int best = best(weights);
        List<Integer> choices = new ArrayList<>();
        for (int size : SIZES) {
            if (size <= best && size >= weights.length) {
                choices.addFirst(size);
            }
        }
        return List.copyOf(choices);
    }

    private static int best(int[] weights) {
        long total = 0;
        int smallest = Integer.MAX_VALUE;
        for (int weight : weights) {
            total += weight;
            smallest = weight == 0 ? smallest : Math.min(smallest, weight);
        }
        long needed = Math.max(
                Math.max(PREFERRED_MIN, (long) SLOTS_PER_SHARE * weights.length),
                Math.ceilDiv(SLOTS_PER_SHARE * total, smallest));
        int largest = weights.length > MANY_TARGETS ? LARGEST_FOR_MANY : SIZES.getLast();
        for (int size : SIZES) {
            if (size >= needed) {
                return Math.min(size, largest);
            }
        }
        return largest;
    }
}
