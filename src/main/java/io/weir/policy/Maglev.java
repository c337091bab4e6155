package io.weir.policy;

import io.weir.model.Endpoint;
import io.weir.model.Plural;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Weighted Maglev consistent hashing (Eisenbud et al., NSDI 2016, section 3.4). The result is deterministic, so all
 * nodes build the same table.
 *
 * <p>Unlike the paper, we give each target a quota of slots, to keep its share accurate.
 */
public final class Maglev {

    /** The maximum number of rounds for filling the table. More rounds are fairer to low weights, but slower. */
    private static final int MAX_ROUNDS = 1024;

    private Maglev() {}

    /** Returns each target's hash key for the Maglev table, as address:port. */
    public static String[] names(List<Endpoint> targets) {
        return targets.stream().map(Endpoint::toString).toArray(String[]::new);
    }

    /**
     * Returns the targets' addresses as hash keys. Ports are left out, so that a client reaches the same host on every
     * port. Duplicates get a suffix, as in 10.0.0.1#2.
     */
    public static String[] hosts(List<Endpoint> targets) {
        String[] names = new String[targets.size()];
        Map<String, Integer> occurrences = new HashMap<>();
        IntStream.range(0, names.length)
                .boxed()
                .sorted(Comparator.comparing(i -> targets.get(i).port()))
                .forEach(i -> {
                    String host = targets.get(i).scopedAddress();
                    int number = occurrences.merge(host, 1, Integer::sum);
                    names[i] = number == 1 ? host : host + "#" + number;
                });
        return names;
    }

    /**
     * Fills a Maglev table.
     *
     * @param names the targets' distinct hash keys, in any order
     * @param weights the targets' relative weights; at least one must be positive. A target with weight 0 gets no slots
     * @param size the number of slots: 1 or a prime
     * @return for each slot, the position of its target in {@code names}
     */
    public static int[] slots(String[] names, int[] weights, int size) {
        if (names.length != weights.length) {
            throw new IllegalArgumentException(
                    Plural.of(names.length, "target") + " with " + Plural.of(weights.length, "weight"));
        }
        List<Integer> weighted = new ArrayList<>();
        for (int i = 0; i < names.length; i++) {
            if (weights[i] > 0) {
                weighted.add(i);
            }
        }
        weighted.sort((a, b) -> names[a].compareTo(names[b]));
        int[] order = new int[weighted.size()];
        int[] orderedWeights = new int[order.length];
        for (int rank = 0; rank < order.length; rank++) {
            order[rank] = weighted.get(rank);
            orderedWeights[rank] = weights[order[rank]];
        }
        int[] quotas = Apportionment.of(orderedWeights, size);
        return new TableFiller(size, names, order).fill(quotas, order);
    }

    private static final class TableFiller {
        private final int size;
        private final int[] next;
        private final int[] skip;
        private final int[] slots;

        /** A bitmap of the filled slots. It fits in the L1 cache, which speeds up the search for free slots. */
        private final long[] taken;

        /** The last few free slots. In a nearly full table, scanning this list is faster than probing. */
        private final int[] freeSlots;

        TableFiller(int size, String[] names, int[] order) {
            this.size = size;
            this.next = new int[order.length];
            this.skip = new int[order.length];
            this.slots = new int[size];
            this.taken = new long[(size + 63) / 64];
            // The length affects only speed. A length proportional to the square root of the table size is fastest.
            this.freeSlots = new int[(int) Math.sqrt(size / 5.0)];
            for (int rank = 0; rank < order.length; rank++) {
                long hash = hash(names[order[rank]]);
                next[rank] = (int) Long.remainderUnsigned(hash, size);
                skip[rank] =
                        size == 1 ? 0 : (int) Long.remainderUnsigned(mix(hash + 0x9E3779B97F4A7C15L), size - 1) + 1;
            }
        }

        int[] fill(int[] quotas, int[] order) {
            int rounds = Math.min(MAX_ROUNDS, Arrays.stream(quotas).max().orElseThrow());
            // The targets take turns claiming slots. Each target's quota is spread evenly over the rounds: with 4
            // rounds, a quota of 10 slots is claimed as 2 + 3 + 2 + 3.
            int[] carry = new int[quotas.length];
            int free = size;
            for (int round = 0; round < rounds; round++) {
                for (int rank = 0; rank < quotas.length; rank++) {
                    int due = carry[rank] + quotas[rank];
                    // This loop runs (due / rounds) times. Repeated subtraction is faster than a division here.
                    while (due >= rounds) {
                        due -= rounds;
                        slots[free > freeSlots.length ? nextFree(rank) : nearestFree(rank, free)] = order[rank];
                        free--;
                    }
                    carry[rank] = due;
                }
            }
            return slots;
        }

        private int nextFree(int rank) {
            int slot = next[rank];

            long[] bits = taken;
            int wrappedSkip = skip[rank] - size;
            while ((bits[slot >> 6] >>> slot & 1) != 0) {
                // Compute (slot + skip) % size without a branch. The CPU would often mispredict a branch here.
                slot += wrappedSkip;
                slot += slot >> 31 & size;
            }
            bits[slot >> 6] |= 1L << slot;
            int after = slot + wrappedSkip;
            next[rank] = after + (after >> 31 & size);
            return slot;
        }

        /** Returns the same slot as {@link #nextFree}, but is faster when the table is nearly full. */
        private int nearestFree(int rank, int free) {
            if (free == freeSlots.length) {
                listFreeSlots();
            }
            long inverse = inverse(skip[rank], size);
            int nearest = 0;
            long minSteps = size;
            for (int i = 0; i < free; i++) {
                long steps = (freeSlots[i] - next[rank] + size) * inverse % size;
                if (steps < minSteps) {
                    minSteps = steps;
                    nearest = i;
                }
            }
            int slot = freeSlots[nearest];
            freeSlots[nearest] = freeSlots[free - 1];
            next[rank] = (slot + skip[rank]) % size;
            return slot;
        }

        private void listFreeSlots() {
            BitSet filled = BitSet.valueOf(taken);
            int slot = -1;
            for (int i = 0; i < freeSlots.length; i++) {
                slot = filled.nextClearBit(slot + 1);
                freeSlots[i] = slot;
            }
        }

        /** Returns the multiplicative inverse of {@code number} modulo {@code prime}, by Euclidean division. */
        private static long inverse(int number, int prime) {
            return number == 1 ? 1 : (prime - prime / number) * inverse(prime % number, prime) % prime;
        }
    }

    /** Hashes text with FNV-1a and mixes the result, because FNV-1a alone distributes short strings poorly. */
    static long hash(String text) {
        return mix(Fnv1a.hash(text));
    }

    /** The finalizer of SplitMix64 (Steele, Lea, Flood, OOPSLA 2014; constants: Stafford's variant 13). */
    private static long mix(long bits) {
        bits = (bits ^ bits >>> 30) * 0xBF58476D1CE4E5B9L;
        bits = (bits ^ bits >>> 27) * 0x94D049BB133111EBL;
        return bits ^ bits >>> 31;
    }
}
