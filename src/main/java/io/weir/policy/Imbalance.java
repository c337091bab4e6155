// SPDX-License-Identifier: Apache-2.0
package io.weir.policy;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Compares the open connections of a group's targets with their weights, for {@code weir rebalance}. All arrays are in
 * the order of {@code loads}.
 *
 * @param reconnecting the number of clients that were reset and are expected to reconnect
 */
public record Imbalance(List<Load> loads, int reconnecting) {

    /** A rebalance tolerates this much imbalance, because hashing alone makes loads differ by a few percent. */
    public static final int TOLERANCE_PERCENT = 5;

    /**
     * @param weight the effective weight, above 0
     * @param headroom how many more connections the target's connection limit allows
     */
    public record Load(int weight, int open, int headroom) {}

    /**
     * Returns each target's share: how many connections it should have according to its weight. A share is capped at
     * the target's connection limit, and the excess goes to the other targets.
     */
    public int[] shares() {
        int[] shares = new int[loads.size()];
        int remaining = reconnecting + loads.stream().mapToInt(Load::open).sum();
        // Sort the busiest targets first, so that rounding favours them and fewer connections have to move.
        List<Integer> unlimited =
                new ArrayList<>(IntStream.range(0, shares.length).boxed().toList());
        unlimited.sort(Comparator.comparing(i -> -loads.get(i).open()));
        for (int lastSize = 0; !unlimited.isEmpty() && unlimited.size() != lastSize; ) {
            lastSize = unlimited.size();
            int[] parts = Apportionment.of(
                    unlimited.stream().mapToInt(i -> loads.get(i).weight()).toArray(), remaining);
            for (int n = parts.length - 1; n >= 0; n--) {
                int i = unlimited.get(n);
                Load load = loads.get(i);
                shares[i] = load.open() + Math.min(parts[n] - load.open(), load.headroom());
                if (shares[i] < parts[n]) {
                    remaining -= shares[i];
                    unlimited.remove(n);
                }
            }
        }
        return shares;
    }

    /** How many connections each target has above its share. The number is negative if the target has too few. */
    public int[] surplus() {
        int[] shares = shares();
        int[] surplus = new int[shares.length];
        Arrays.setAll(surplus, i -> loads.get(i).open() - shares[i]);
        return surplus;
    }

    /**
     * Whether each target is close to its fair share of connections. The tolerance is
     * {@link #TOLERANCE_PERCENT}, but at least one connection.
     */
    public boolean isTolerable() {
        int[] shares = shares();
        return IntStream.range(0, shares.length)
                .allMatch(i -> Math.abs(loads.get(i).open() - shares[i])
                        <= Math.max(1, (long) shares[i] * TOLERANCE_PERCENT / 100));
    }

    /** Returns temporary weights that send new connections only to underloaded targets. */
    public int[] steeringWeights(boolean isLeastConnections) {
        int[] surplus = surplus();
        int[] weights = new int[surplus.length];
        for (int i = 0; i < weights.length; i++) {
            if (surplus[i] < 0) {
                // Weight each target by how far it is below its fair share. Least-connections needs no such help.
                weights[i] = isLeastConnections ? loads.get(i).weight() : -surplus[i];
            }
        }
        return weights;
    }

    public static int[] capTotal(int[] counts, int maxTotal) {
        return IntStream.of(counts).sum() <= maxTotal ? counts : Apportionment.of(counts, maxTotal);
    }

    /**
     * Returns each target's number of Maglev slots during a rebalance. Each target gets at least one slot, so that it
     * keeps its UDP flows and pending handshakes, and can still serve as a fallback.
     *
     * @param steering the temporary weights; at least one must be positive
     */
    public static int[] slots(int[] steering, int size) {
        return IntStream.of(Apportionment.of(steering, size - steering.length))
                .map(slots -> slots + 1)
                .toArray();
    }
}
