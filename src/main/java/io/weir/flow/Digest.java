package io.weir.flow;

/** Summarizes a set of flows by their number, and by a hash of the checksums of all hash buckets. */
record Digest(int flows, long root) {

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
