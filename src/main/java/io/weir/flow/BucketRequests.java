package io.weir.flow;

import java.time.Duration;
import java.util.BitSet;

/** Schedules requests for a peer to resend some of its flows. */
final class BucketRequests {

    /** The hash buckets in which this node's copy of the peer's flows is wrong or incomplete. */
    private final BitSet outdated = new BitSet();

    /** The retry timer for flows that did not fit into the replica table. A retry also waits for free space. */
    private final Backoff refused = new Backoff(Duration.ofSeconds(10), Duration.ofSeconds(20));

    /**
     * The timer for retrying an ownership conflict with the peer. A node gives up a flow only if the peer's timestamp
     * is 2 s newer, and a busy flow's timestamp can be over a second old. The first retry waits longer than that sum.
     * The second retry has the same delay, because all flows share the timer and a first retry can come too early.
     */
    private final Backoff conflicts = new Backoff(Duration.ofMillis(3_500), Duration.ofMillis(3_500));

    /** The hash buckets with flows that both nodes claim to own. */
    private BitSet localConflicts = new BitSet();

    /**
     * Exponential backoff for asking a peer to resend hash buckets of flows. After the second request, the delay
     * doubles each time the same buckets are requested again. Requesting a different bucket resets the delay.
     */
    private static final class Backoff {

        private static final long MAX_DELAY_NANOS = Duration.ofSeconds(160).toNanos();

        private final BitSet buckets = new BitSet();
        private final long minDelay;
        private final long secondDelay;
        private BitSet last = new BitSet();
        private long delayNanos;
        private long dueAt;

        Backoff(Duration minDelay, Duration secondDelay) {
            this.minDelay = minDelay.toNanos();
            this.secondDelay = secondDelay.toNanos();
            this.delayNanos = this.minDelay;
        }

        void add(long fingerprint, long now) {
            int bucket = FlowFingerprint.bucket(fingerprint);
            if (!buckets.get(bucket)) {
                long retryAt = now + (last.get(bucket) ? delayNanos : minDelay);
                dueAt = buckets.isEmpty() ? retryAt : Math.min(dueAt, retryAt);
                buckets.set(bucket);
            }
        }

        void onResent(BitSet sent) {
            BitSet resent = (BitSet) buckets.clone();
            resent.and(sent);
            if (!resent.isEmpty()) {
                buckets.andNot(sent);
                BitSet fresh = (BitSet) resent.clone();
                fresh.andNot(last);
                delayNanos = fresh.isEmpty() ? Math.min(delayNanos * 2, MAX_DELAY_NANOS) : secondDelay;
                last = resent;
            }
        }

        boolean isDue(long now) {
            return !buckets.isEmpty() && now - dueAt >= 0;
        }
    }

    void addMissing(long fingerprint) {
        outdated.set(FlowFingerprint.bucket(fingerprint));
    }

    void addDiffering(BitSet buckets) {
        outdated.or(buckets);
    }

    void addRefused(long fingerprint, long now) {
        refused.add(fingerprint, now);
    }

    void addConflict(long fingerprint, int ownBucket, long now) {
        conflicts.add(fingerprint, now);
        localConflicts.set(ownBucket);
    }

    boolean hasConflicts() {
        return !conflicts.buckets.isEmpty();
    }

    boolean lacksFlows() {
        return !outdated.isEmpty() || !refused.buckets.isEmpty();
    }

    void onResent(BitSet buckets) {
        outdated.andNot(buckets);
        refused.onResent(buckets);
        conflicts.onResent(buckets);
    }

    BitSet dueBuckets(long now, boolean hasCapacity) {
        BitSet due = (BitSet) outdated.clone();
        if (hasCapacity && refused.isDue(now)) {
            due.or(refused.buckets);
        }
        if (conflicts.isDue(now)) {
            due.or(conflicts.buckets);
        }
        return due;
    }

    /** Returns the hash buckets to resend to the peer, because they contain flows that both nodes claim to own. */
    BitSet takeConflicts(long now) {
        BitSet buckets = new BitSet();
        if (conflicts.isDue(now)) {
            buckets = localConflicts;
            localConflicts = new BitSet();
        }
        return buckets;
    }
}
