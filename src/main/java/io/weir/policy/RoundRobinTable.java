// SPDX-License-Identifier: Apache-2.0
package io.weir.policy;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Builds the weighted round-robin table. Each target gets evenly spaced slots, in proportion to its weight. */
public final class RoundRobinTable {
    /** The data path needs at least this many slots per target; see {@code bpf/select/members.h}. */
    private static final int SLOTS_PER_MEMBER = 32;

    private static final int MEMBERS_FOR_COUNTS = 4;

    private RoundRobinTable() {}

    /** Returns the possible sizes of the round-robin table, best first. */
    public static List<Integer> sizes(int[] weights, List<Integer> defaults) {
        int divisor = gcd(weights);
        // The length of the repeating pattern. For example, the weights A=2 and B=1 repeat "A B A", so the cycle is 3.
        long cycle = Arrays.stream(weights).asLongStream().sum() / divisor;
        if (cycle == 0 || cycle > defaults.getFirst() || defaults.getFirst() == 1) {
            return defaults;
        }
        // Make the size a multiple of the cycle length, so that the order stays intact when the table wraps around.
        long size = cycle * Math.ceilDiv((long) SLOTS_PER_MEMBER * (weights.length + MEMBERS_FOR_COUNTS), cycle);
        return Stream.concat(Stream.of((int) size), defaults.stream()).toList();
    }

    /**
     * Fills the table so that each target's slots are evenly spaced. For example, the weights A=2 and B=1 give A B A.
     *
     * @return for each slot, the position of its target in {@code weights}
     */
    public static int[] slots(int[] weights, int size) {
        record Entry(double time, int position, int number) {}
        int[] quotas = Apportionment.of(weights, size);
        int divisor = gcd(quotas);
        double[] phases = phases(weights);
        PriorityQueue<Entry> queue =
                new PriorityQueue<>(Comparator.comparingDouble(Entry::time).thenComparingInt(Entry::position));
        BiConsumer<Integer, Integer> schedule = (position, number) -> {
            if (number < quotas[position] / divisor) {
                queue.add(new Entry((number + phases[position]) / quotas[position], position, number));
            }
        };
        IntStream.range(0, quotas.length).forEach(position -> schedule.accept(position, 0));
        int[] cycle = new int[size / divisor];
        for (int slot = 0; slot < cycle.length; slot++) {
            Entry entry = queue.remove();
            cycle[slot] = entry.position();
            schedule.accept(entry.position(), entry.number() + 1);
        }
        return IntStream.range(0, size).map(slot -> cycle[slot % cycle.length]).toArray();
    }

    /**
     * Gives each target a start offset between 0 and 1, so that targets of equal weight are spread evenly over the
     * cycle. Without offsets, they would all be picked one after another.
     */
    private static double[] phases(int[] weights) {
        double[] phases = new double[weights.length];
        Map<Integer, List<Integer>> byWeight =
                IntStream.range(0, weights.length).boxed().collect(Collectors.groupingBy(i -> weights[i]));
        for (List<Integer> sameWeight : byWeight.values()) {
            IntStream.range(0, sameWeight.size())
                    .forEach(k -> phases[sameWeight.get(k)] = (k + 0.5) / sameWeight.size());
        }
        return phases;
    }

    public static int gcd(int[] numbers) {
        int divisor = 0;
        for (int number : numbers) {
            divisor = gcd(divisor, number);
        }
        return Math.max(1, divisor);
    }

    private static int gcd(int a, int b) {
        return b == 0 ? a : gcd(b, a % b);
    }
}
