package io.weir.cluster.facts;

import io.weir.policy.Fnv1a;
import java.util.Arrays;
import java.util.List;

/** A digest of a set, divided into 64 buckets. Each bucket stores the XOR of its elements' hashes. */
record Buckets(List<Long> fingerprints) {

    static final int COUNT = 64;

    Buckets(long[] fingerprints) {
        this(Arrays.stream(fingerprints).boxed().toList());
    }

    static int of(long keyFingerprint) {
        return (int) (keyFingerprint >>> 58);
    }

    /** Returns a mask with one bit set for each bucket that differs. */
    long difference(Buckets other) {
        long mask = 0;
        for (int i = 0; i < COUNT; i++) {
            mask |= fingerprints.get(i).equals(other.fingerprints.get(i)) ? 0 : 1L << i;
        }
        return mask;
    }

    static long fingerprint(byte[] bytes, int length) {
        return Fnv1a.mix(Fnv1a.hash(bytes, length));
    }
}
