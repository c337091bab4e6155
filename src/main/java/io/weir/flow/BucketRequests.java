package io.weir.flow;

import java.time.Duration;
import java.util.BitSet;

/** Tracks which hash buckets of a peer's flows this node must request again, and when each retry is due. */
final class BucketRequests {

    /** The hash buckets in which this node's copy of the peer's flows is wrong or incomplete. */
    private final BitSet wanted = new BitSet();

    /** The retry timer for flows that did not fit into the replica table. A retry also waits for free space. */
    private final Backoff refused = new Backoff(Duration.ofSeconds(10));

    /**
     * When both this node and the peer claim a flow, this timer schedules another attempt to decide the owner. The
     * delay exceeds 2 s, because this node gives up a flow only after 2 s without packets.
     */
    private final Backoff contested = new Backoff(Duration.ofMillis(2_500));

    /** The hash buckets in which this node keeps the flows that the peer also claims to own. */
    private BitSet contestedHere = new BitSet();

    /**
     * Exponential backoff for asking a peer to resend hash buckets of flows. The delay doubles each time the same
     * buckets are requested again. Requesting a different bucket resets the delay.
     */
    private static final class Backoff {

        private static final long MAX_DELAY_NANOS = Duration.ofSeconds(160).toNanos();

        private final BitSet buckets = new BitSet();
        private final long minDelay;
        private BitSet last = new BitSet();
        private long delay;
        private long due;

        Backoff(Duration minDelay) {
            this.minDelay = minDelay.toNanos();
            this.delay = this.minDelay;
        }

        void add(long fingerprint, long now) {
            int bucket = FlowFingerprint.bucket(fingerprint);
            if (!buckets.get(bucket)) {
                long retryAt = now + (last.get(bucket) ? delay : minDelay);
                due = buckets.isEmpty() ? retryAt : Math.min(due, retryAt);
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
                delay = fresh.isEmpty() ? Math.min(delay * 2, MAX_DELAY_NANOS) : minDelay * 2;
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

    void refused(long fingerprint, long now) {
        refused.add(fingerprint, now);
    }

    void contested(long fingerprint, int ownBucket, long now) {
        contested.add(fingerprint, now);
        contestedHere.set(ownBucket);
    }

    boolean lacksFlows() {
        return !wanted.isEmpty() || !refused.buckets.isEmpty();
    }

    void granted(BitSet buckets) {
        wanted.andNot(buckets);
        refused.granted(buckets);
        contested.granted(buckets);
    }

    BitSet due(long now, boolean replicaTableHasRoom) {
        BitSet due = (BitSet) wanted.clone();
        if (replicaTableHasRoom && refused.isDue(now)) {
            due.or(refused.buckets);
        }
        if (contested.isDue(now)) {
            due.or(contested.buckets);
        }
        return due;
    }

    /** Returns the hash buckets to resend to the peer, because they contain flows that both nodes claim to own. */
    BitSet settle(long now) {
        BitSet buckets = new BitSet();
        if (contested.isDue(now)) {
            buckets = contestedHere;
            contestedHere = new BitSet();
        }
        return buckets;
    }
}
