package io.weir.cluster.facts;

import io.weir.policy.Fnv1a;
import java.util.Arrays;

/** A digest of a set, divided into 64 buckets. Each bucket stores the XOR of its elements' hashes. */
final class Buckets {

    static final int COUNT = 64;

    private final long[] fingerprints;

    Buckets() {
        this(new long[COUNT]);
    }

    Buckets(long[] fingerprints) {
        this.fingerprints = fingerprints.clone();
    }

    static int of(long keyFingerprint) {
        return (int) (keyFingerprint >>> 58);
    }

    void toggle(int bucket, long fingerprint) {
        fingerprints[bucket] ^= fingerprint;
    }

    /** Returns a mask with one bit set for each bucket that differs. */
    long difference(Buckets other) {
        long mask = 0;
        for (int i = 0; i < COUNT; i++) {
            mask |= fingerprints[i] == other.fingerprints[i] ? 0 : 1L << i;
        }
        return mask;
    }

    Buckets copy() {
        return new Buckets(fingerprints);
    }

    long fingerprint(int bucket) {
        return fingerprints[bucket];
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Buckets buckets && Arrays.equals(fingerprints, buckets.fingerprints);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(fingerprints);
    }

    static long fingerprint(byte[] bytes, int length) {
        return Fnv1a.mix(Fnv1a.hash(bytes, length));
    }
}
