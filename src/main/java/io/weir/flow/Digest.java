package io.weir.flow;

/**
 * A digest of a set of flows. Equal sets have equal digests; different sets almost never do.
 *
 * @param flows the number of flows
 * @param root a hash over the sums of all buckets
 */
record Digest(int flows, long root) {

    /** Computes the digest from the count and the sum of each bucket. */
    static Digest of(int[] counts, long[] sums) {
        int flows = 0;
        long root = 0;
        for (int bucket = 0; bucket < sums.length; bucket++) {
            flows += counts[bucket];
            root = FlowFingerprint.mix(root + sums[bucket] + counts[bucket]);
        }
        return new Digest(flows, root);
    }
}
