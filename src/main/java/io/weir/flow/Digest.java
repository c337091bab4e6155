package io.weir.flow;

/** A summary of a set of flows: the flow count, and one hash over all bucket checksums. */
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
