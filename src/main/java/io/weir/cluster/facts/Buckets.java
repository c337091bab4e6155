package io.weir.cluster.facts;

import io.weir.policy.Fnv1a;
import java.util.Arrays;

/**
 * A digest of a set in 64 buckets. Each bucket is the XOR of its members' fingerprints, so adding and removing a member
 * is the same operation.
 */
final class Buckets {

    static final int COUNT = 64;

    private final long[] fingerprints;

    Buckets() {
        this(new long[COUNT]);
    }

    Buckets(long[] fingerprints) {
        if (fingerprints.length != COUNT) {
            throw new IllegalArgumentException(COUNT + " buckets, not " + fingerprints.length);
        }
        this.fingerprints = fingerprints.clone();
    }

    static int of(long keyFingerprint) {
        return (int) (keyFingerprint >>> 58);
    }

    /** Adds a member to the set, or removes it if it is present. */
    void toggle(int bucket, long fingerprint) {
        fingerprints[bucket] ^= fingerprint;
    }

    /** A mask with one bit for each bucket that differs. */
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

    /** Hashes bytes to a fingerprint. Its upper bits choose the bucket. */
    static long fingerprint(byte[] bytes, int length) {
        return Fnv1a.mix(Fnv1a.hash(bytes, length));
    }
}
