package io.weir.flow;

import java.time.Duration;
import java.util.BitSet;

/** The buckets that a peer must resend, grouped by reason. Each reason has its own retry rule. */
final class BucketRequests {

    /** Buckets in which this node's copy differs from the peer's flows. */
    private final BitSet wanted = new BitSet();

    /** Buckets with a flow whose target is not configured here. */
    private final BitSet unknown = new BitSet();

    /**
     * Buckets with a flow that did not fit into the shadow table. They are retried later, when other flows have ended.
     */
    private final Backoff refused = new Backoff(Duration.ofSeconds(10));

    /**
     * Buckets with a flow that both nodes forward. A node gives such a flow up after two idle seconds, so the retry
     * interval is slightly longer than that.
     */
    private final Backoff contested = new Backoff(Duration.ofMillis(2_500));

    /** The buckets of the same contested flows in this node's own index, which uses a different hash secret. */
    private BitSet contestedHere = new BitSet();

    /**
     * The retry timer for failing requests. The interval doubles if the same buckets fail again, and new buckets reset
     * it.
     */
    private static final class Backoff {

        private static final long LONGEST_NANOS = Duration.ofSeconds(160).toNanos();

        private final BitSet buckets = new BitSet();
        private final long shortest;
        private BitSet last = new BitSet();
        private long pause;
        private long due;

        Backoff(Duration shortest) {
            this.shortest = shortest.toNanos();
            this.pause = this.shortest;
        }

        void add(long fingerprint, long now) {
            int bucket = FlowFingerprint.bucket(fingerprint);
            if (!buckets.get(bucket)) {
                long then = now + (last.get(bucket) ? pause : shortest);
                due = buckets.isEmpty() ? then : Math.min(due, then);
                buckets.set(bucket);
            }
        }

        void granted(BitSet sent) {
            BitSet taken = (BitSet) buckets.clone();
            taken.and(sent);
            if (!taken.isEmpty()) {
                buckets.andNot(sent);
                BitSet fresh = (BitSet) taken.clone();
                fresh.andNot(last);
                pause = fresh.isEmpty() ? Math.min(pause * 2, LONGEST_NANOS) : shortest * 2;
                last = taken;
            }
        }

        boolean isDue(long now) {
            return !buckets.isEmpty() && now - due >= 0;
        }
    }

    void missing(long fingerprint) {
        wanted.set(FlowFingerprint.bucket(fingerprint));
    }

    void differing(BitSet buckets) {
        wanted.or(buckets);
    }

    void unknown(long fingerprint) {
        unknown.set(FlowFingerprint.bucket(fingerprint));
    }

    void refused(long fingerprint, long now) {
        refused.add(fingerprint, now);
    }

    /** @param ownBucket the flow's bucket in this node's own index */
    void contested(long fingerprint, int ownBucket, long now) {
        contested.add(fingerprint, now);
        contestedHere.set(ownBucket);
    }

    /** Whether any of the peer's flows is missing here or has an unknown target. */
    boolean lacksFlows() {
        return !wanted.isEmpty() || !unknown.isEmpty() || !refused.buckets.isEmpty();
    }

    void configured() {
        wanted.or(unknown);
        unknown.clear();
    }

    /** Clears the requests for buckets that the peer is now sending. A bucket that fails again is requested anew. */
    void granted(BitSet buckets) {
        wanted.andNot(buckets);
        unknown.andNot(buckets);
        refused.granted(buckets);
        contested.granted(buckets);
    }

    /** @param room whether the shadow table has free space again */
    BitSet due(long now, boolean room) {
        BitSet due = (BitSet) wanted.clone();
        if (room && refused.isDue(now)) {
            due.or(refused.buckets);
        }
        if (contested.isDue(now)) {
            due.or(contested.buckets);
        }
        return due;
    }

    /** Returns the buckets of this node's contested flows if their retry is due, and clears them. */
    BitSet settle(long now) {
        BitSet buckets = new BitSet();
        if (contested.isDue(now)) {
            buckets = contestedHere;
            contestedHere = new BitSet();
        }
        return buckets;
    }
}
