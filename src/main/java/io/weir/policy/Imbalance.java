// SPDX-License-Identifier: Apache-2.0
package io.weir.policy;

import java.util.ArrayList;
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

    /** The tolerated imbalance. Hashing alone causes a few percent, which is not worth resetting connections. */
    public static final int TOLERANCE_PERCENT = 5;

    /**
     * @param weight the effective weight, above 0
     * @param room how many more connections the target's connection limit allows
     */
    public record Load(int weight, int open, int room) {}

    /** Splits all connections by weight. A target gets no more than its limit allows, and the others get the rest. */
    public int[] shares() {
        int[] shares = new int[loads.size()];
        int left = absent + loads.stream().mapToInt(Load::open).sum();
        // On a tie in rounding, the busier target gets the extra connection, so one less connection is reset.
        List<Integer> unlimited = new ArrayList<>(IntStream.range(0, shares.length)
                .boxed()
                .sorted(Comparator.comparing(i -> -loads.get(i).open()))
                .toList());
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
        return IntStream.range(0, shares.length)
                .map(i -> loads.get(i).open() - shares[i])
                .toArray();
    }

    /** Whether each target differs from its share by at most {@code percent}, or by one connection. */
    public boolean isWithin(int percent) {
        int[] shares = shares();
        return IntStream.range(0, shares.length)
                .allMatch(i ->
                        Math.abs(loads.get(i).open() - shares[i]) <= Math.max(1, (long) shares[i] * percent / 100));
    }

    /**
     * Returns the weights that send new connections to the targets below their share.
     *
     * @param isLeastConnections whether the proxy uses least connections. That algorithm already prefers the emptiest
     *     target, so the weights are not raised: a higher weight would overfill the target
     */
    public int[] steering(boolean isLeastConnections) {
        int[] surplus = surplus();
        return IntStream.range(0, surplus.length)
                .map(i ->
                        surplus[i] >= 0 ? 0 : isLeastConnections ? loads.get(i).weight() : -surplus[i])
                .toArray();
    }

    /** Reduces non-negative numbers in proportion, if their sum exceeds {@code most}. */
    public static int[] limited(int[] wanted, int most) {
        return IntStream.of(wanted).sum() <= most ? wanted : Apportionment.of(wanted, most);
    }

    /**
     * Splits the slots of a lookup table in proportion to the weights from {@link #steering}, which must not all be 0.
     * Every target gets at least one slot, so that it keeps its UDP flows and pending handshakes. That slot also keeps
     * the target available for retries, and for when the other targets are full.
     */
    public static int[] slots(int[] steering, int size) {
        return IntStream.of(Apportionment.of(steering, size - steering.length))
                .map(slots -> slots + 1)
                .toArray();
    }
}
