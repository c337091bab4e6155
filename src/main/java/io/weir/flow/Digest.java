package io.weir.flow;

/**
 * A checksum of a set of flows. Equal sets have equal checksums; different sets almost never do.
 *
 * @param flows the number of flows
 * @param root a hash of the checksums of all hash buckets
 */
record Digest(int flows, long root) {

    /** Combines the flow counts and checksums of all hash buckets into one checksum. */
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
