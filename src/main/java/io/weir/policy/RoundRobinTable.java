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
    /**
     * The minimum number of table slots per target. Each target needs 2 entries in the group's member list, and that
     * list has only one entry per 16 table slots. See {@code bpf/select/members.h}.
     */
    private static final int SLOTS_FOR_MEMBER = 32;

    private static final int MEMBERS_FOR_COUNTS = 4;

    private RoundRobinTable() {}

    /**
     * Returns the possible table sizes, best first. The best size holds a whole number of round-robin cycles, so that
     * no target is skipped or repeated when the table wraps around.
     *
     * @param usual the sizes that {@link TableSize} allows for the group
     */
    public static List<Integer> sizes(int[] weights, List<Integer> usual) {
        int divisor = divisor(weights);
        long round = Arrays.stream(weights).asLongStream().sum() / divisor;
        if (round == 0 || round > usual.getFirst() || usual.getFirst() == 1) {
            return usual;
        }
        long size = round * Math.ceilDiv((long) SLOTS_FOR_MEMBER * (weights.length + MEMBERS_FOR_COUNTS), round);
        return Stream.concat(Stream.of((int) size), usual.stream()).toList();
    }

    /**
     * Fills the table so that each target's slots are evenly spaced. For example, the weights A=2 and B=1 give A B A.
     *
     * @return for each slot, the position of its target in {@code weights}
     */
    public static int[] slots(int[] weights, int size) {
        record Turn(double time, int position, int number) {}
        int[] quotas = Apportionment.of(weights, size);
        int divisor = divisor(quotas);
        double[] phases = phases(weights);
        PriorityQueue<Turn> next =
                new PriorityQueue<>(Comparator.comparingDouble(Turn::time).thenComparingInt(Turn::position));
        BiConsumer<Integer, Integer> schedule = (position, number) -> {
            if (number < quotas[position] / divisor) {
                next.add(new Turn((number + phases[position]) / quotas[position], position, number));
            }
        };
        IntStream.range(0, quotas.length).forEach(position -> schedule.accept(position, 0));
        int[] round = new int[size / divisor];
        for (int slot = 0; slot < round.length; slot++) {
            Turn turn = next.remove();
            round[slot] = turn.position();
            schedule.accept(turn.position(), turn.number() + 1);
        }
        return IntStream.range(0, size).map(slot -> round[slot % round.length]).toArray();
    }

    /**
     * Returns each target's starting offset in the table, as a fraction of the distance between its slots. Targets of
     * equal weight would compete for the same slots, so they get different offsets, such as 0.25 and 0.75.
     */
    private static double[] phases(int[] weights) {
        double[] phases = new double[weights.length];
        Map<Integer, List<Integer>> byWeight =
                IntStream.range(0, weights.length).boxed().collect(Collectors.groupingBy(i -> weights[i]));
        for (List<Integer> equal : byWeight.values()) {
            IntStream.range(0, equal.size()).forEach(k -> phases[equal.get(k)] = (k + 0.5) / equal.size());
        }
        return phases;
    }

    public static int divisor(int[] numbers) {
        int divisor = 0;
        for (int number : numbers) {
            divisor = divisor(divisor, number);
        }
        return Math.max(1, divisor);
    }

    private static int divisor(int one, int other) {
        return other == 0 ? one : divisor(other, one % other);
    }
}
