package io.weir.policy;

import java.util.Arrays;

/** Splits an integer in proportion to weights. Each result differs from the exact share by less than one. */
final class Apportionment {

    private Apportionment() {}

    /**
     * Applies the largest remainder (Hamilton) method: each share is rounded down, and the leftover units go to the
     * largest remainders. On a tie the earlier weight wins. Uses only integer arithmetic.
     *
     * @param weights non-negative weights with a nonzero sum
     * @param total the number to split, which is the sum of the results
     */
    static int[] of(int[] weights, int total) {
        long sum = 0;
        boolean hasNegative = false;
        for (int weight : weights) {
            sum += weight;
            hasNegative |= weight < 0;
        }
        if (sum == 0 || hasNegative) {
            throw new IllegalArgumentException("weights must not be negative or all zero");
        }
        int[] shares = new int[weights.length];
        long[] remainders = new long[weights.length];
        int remaining = total;
        for (int i = 0; i < weights.length; i++) {
            long scaled = (long) weights[i] * total;
            shares[i] = (int) (scaled / sum);
            remainders[i] = scaled % sum;
            remaining -= shares[i];
        }
        // Distribute the units that were lost by rounding down. An entry with weight 0 never gets one.
        if (remaining > 0) {
            addLeftover(shares, remainders, remaining);
        }
        return shares;
    }

    private static void addLeftover(int[] shares, long[] remainders, int units) {
        long[] sorted = remainders.clone();
        Arrays.sort(sorted);
        long threshold = sorted[sorted.length - units];
        int remaining = units;
        for (int i = 0; i < shares.length; i++) {
            if (remainders[i] > threshold) {
                shares[i]++;
                remaining--;
            }
        }
        for (int i = 0; remaining > 0; i++) {
            if (remainders[i] == threshold) {
                shares[i]++;
                remaining--;
            }
        }
    }
}
