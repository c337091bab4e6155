package io.weir.policy;

import java.util.stream.IntStream;

/** Splits an integer in proportion to weights. Each result differs from the exact share by less than one. */
final class Apportionment {

    private Apportionment() {}

    /**
     * Applies the largest remainder (Hamilton) method: each share is rounded down, and the leftover units go to the
     * largest remainders. On a tie the earlier weight wins. Uses only integer arithmetic.
     *
     * @param weights non-negative weights with a nonzero sum
     * @param whole the number to split, which is the sum of the results
     */
    static int[] of(int[] weights, int whole) {
        long sum = IntStream.of(weights).asLongStream().sum();
        if (sum == 0 || IntStream.of(weights).anyMatch(weight -> weight < 0)) {
            throw new IllegalArgumentException("weights must not be negative or all zero");
        }
        int[] shares = new int[weights.length];
        long[] remainders = new long[weights.length];
        int left = whole;
        for (int i = 0; i < weights.length; i++) {
            long scaled = (long) weights[i] * whole;
            shares[i] = (int) (scaled / sum);
            remainders[i] = scaled % sum;
            left -= shares[i];
        }
        // The largest remainders get the leftover units, one each. There are never more leftover units than nonzero
        // remainders. A zero weight has the remainder 0, so it never gets a unit.
        IntStream.range(0, weights.length)
                .boxed()
                .sorted((a, b) -> Long.compare(remainders[b], remainders[a])) // stable: ties keep their order
                .limit(left)
                .forEach(i -> shares[i]++);
        return shares;
    }
}
