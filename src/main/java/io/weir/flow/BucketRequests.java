package io.weir.flow;

import java.time.Duration;
import java.util.BitSet;

/** The buckets that a peer must send again, each with its reason and its retry interval. */
final class BucketRequests {

    /** The peer's flows and this node's copy differ, for whatever reason. */
    private final BitSet wanted = new BitSet();

    /** The flow's target was not configured here. */
    private final BitSet unknown = new BitSet();

    /** There was no room for another shadow. Retried later, because flows end and free their places. */
    private final Backoff refused = new Backoff(Duration.ofSeconds(10));

    /**
     * Both nodes carry the flow. The interval is a little longer than the two seconds of silence after which one of
     * them gives it up.
     */
    private final Backoff contested = new Backoff(Duration.ofMillis(2_500));

    /** The same flows, by their buckets among this node's own flows. */
    private BitSet contestedHere = new BitSet();

    /**
     * Requests that may fail again when they are repeated: the interval doubles for the same buckets and starts short
     * for new ones.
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

        void granted(BitSet told) {
            BitSet taken = (BitSet) buckets.clone();
            taken.and(told);
            if (!taken.isEmpty()) {
                buckets.andNot(told);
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

    /** @param ownBucket the flow's bucket among this node's own flows */
    void contested(long fingerprint, int ownBucket, long now) {
        contested.add(fingerprint, now);
        contestedHere.set(ownBucket);
    }

    /** Whether flows are missing that had no room here or no target, or that are to be sent again. */
    boolean lacksFlows() {
        return !wanted.isEmpty() || !unknown.isEmpty() || !refused.buckets.isEmpty();
    }

    void configured() {
        wanted.or(unknown);
        unknown.clear();
    }

    /** The peer is sending these buckets. What is still wrong with them afterwards is requested again. */
    void granted(BitSet buckets) {
        wanted.andNot(buckets);
        unknown.andNot(buckets);
        refused.granted(buckets);
        contested.granted(buckets);
    }

    /** @param room whether there is room for shadows again */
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

    /** This node's own buckets with flows that both nodes carry, once it is time to decide which node keeps them. */
    BitSet settle(long now) {
        BitSet buckets = new BitSet();
        if (contested.isDue(now)) {
            buckets = contestedHere;
            contestedHere = new BitSet();
        }
        return buckets;
    }
}
