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
 * @param absent the number of clients that were reset and are expected to reconnect
 */
public record Imbalance(List<Load> loads, int absent) {

    /** The tolerated imbalance. Hashing alone causes a few percent, which does not justify resetting connections. */
    public static final int TOLERANCE_PERCENT = 5;

    /**
     * @param weight the effective weight, above 0
     * @param room how many more connections the target's connection limit allows
     */
    public record Load(int weight, int open, int room) {}

    /**
     * Returns each target's share: how many connections it should have according to its weight. A share is capped at
     * the target's connection limit, and the excess goes to the other targets.
     */
    public int[] shares() {
        int[] shares = new int[loads.size()];
        int left = absent + loads.stream().mapToInt(Load::open).sum();
        // Sort the busiest targets first, so that they get the larger share if the connections do not divide evenly.
        // Two equal targets with 7 and 2 connections then get 5 and 4, which needs 2 resets instead of 3.
        List<Integer> unlimited =
                new ArrayList<>(IntStream.range(0, shares.length).boxed().toList());
        unlimited.sort(Comparator.comparing(i -> -loads.get(i).open()));
        for (int before = 0; !unlimited.isEmpty() && unlimited.size() != before; ) {
            before = unlimited.size();
            int[] parts = Apportionment.of(
                    unlimited.stream().mapToInt(i -> loads.get(i).weight()).toArray(), left);
            for (int n = parts.length - 1; n >= 0; n--) {
                int i = unlimited.get(n);
                Load load = loads.get(i);
                shares[i] = load.open() + Math.min(parts[n] - load.open(), load.room());
                if (shares[i] < parts[n]) {
                    left -= shares[i];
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

    /** Whether every target is within {@code percent} percent of its share, or within one connection. */
    public boolean isWithin(int percent) {
        int[] shares = shares();
        return IntStream.range(0, shares.length)
                .allMatch(i ->
                        Math.abs(loads.get(i).open() - shares[i]) <= Math.max(1, (long) shares[i] * percent / 100));
    }

    /**
     * Returns temporary weights for a rebalance. A target that already has its share of the connections gets weight 0.
     * Any other target's weight is the number of connections that it lacks.
     *
     * @param isLeastConnections whether the proxy uses least connections. If so, a target that lacks connections keeps
     *     its normal weight. That algorithm already prefers the emptiest target, so a higher weight would overfill it
     */
    public int[] steering(boolean isLeastConnections) {
        int[] surplus = surplus();
        int[] weights = new int[surplus.length];
        for (int i = 0; i < weights.length; i++) {
            if (surplus[i] < 0) {
                weights[i] = isLeastConnections ? loads.get(i).weight() : -surplus[i];
            }
        }
        return weights;
    }

    public static int[] limited(int[] wanted, int most) {
        return IntStream.of(wanted).sum() <= most ? wanted : Apportionment.of(wanted, most);
    }

    /**
     * Returns the number of lookup table slots for each target during a rebalance.
     *
     * <p>Even a target with weight 0 gets one slot, because the data path treats a target without slots as out of
     * service. Such a target would lose its UDP flows and pending handshakes. It also could not take retries, or
     * connections for which the other targets have no room.
     *
     * @param steering the temporary weights that {@link #steering} returns; not all 0
     */
    public static int[] slots(int[] steering, int size) {
        return IntStream.of(Apportionment.of(steering, size - steering.length))
                .map(slots -> slots + 1)
                .toArray();
    }
}
