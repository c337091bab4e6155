package io.weir.flow;

import java.time.Duration;
import java.util.BitSet;

/** Tracks which hash buckets of a peer's flows this node must request again, and when each retry is due. */
final class BucketRequests {

    /** The hash buckets in which this node's copy of the peer's flows is wrong or incomplete. */
    private final BitSet wanted = new BitSet();

    /**
     * Schedules when to ask the peer to resend the flows that did not fit into this node's replica table. The request
     * is sent only when the table has room again.
     */
    private final Backoff refused = new Backoff(Duration.ofSeconds(10));

    /**
     * Schedules when to ask the peer to resend contested flows. A flow is contested if both nodes forward it.
     *
     * <p>When the resent flow arrives, this node gives up its own copy, but only if that copy has seen no packet for
     * 2 s. The first request therefore waits slightly more than 2 s.
     */
    private final Backoff contested = new Backoff(Duration.ofMillis(2_500));

    /**
     * The hash buckets that this node must resend to the peer, because they contain a flow that both nodes forward.
     *
     * <p>A flow has a different bucket number on each node, because each node hashes with its own key. This set uses
     * this node's numbers. {@link #contested} uses the peer's numbers.
     */
    private BitSet contestedHere = new BitSet();

    /**
     * A retry timer for requesting hash buckets. The interval doubles each time the same buckets fail again, and is
     * reset when a different bucket fails.
     */
    private static final class Backoff {

        private static final long MAX_DELAY_NANOS = Duration.ofSeconds(160).toNanos();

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
                pause = fresh.isEmpty() ? Math.min(pause * 2, MAX_DELAY_NANOS) : shortest * 2;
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

    /** Records that this node and the peer both claim a flow. {@code ownBucket} is the flow's local hash bucket. */
    void contested(long fingerprint, int ownBucket, long now) {
        contested.add(fingerprint, now);
        contestedHere.set(ownBucket);
    }

    /** Whether any of the peer's flows is missing here, or did not fit. */
    boolean lacksFlows() {
        return !wanted.isEmpty() || !refused.buckets.isEmpty();
    }

    /** Clears the pending requests for the hash buckets that the peer has started to resend. */
    void granted(BitSet buckets) {
        wanted.andNot(buckets);
        refused.granted(buckets);
        contested.granted(buckets);
    }

    /** Returns the hash buckets to request now. {@code room} is true if there is space for more of the peer's flows. */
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

    /**
     * Returns the hash buckets that this node must resend to the peer, and then forgets them. Each bucket has a flow
     * that both nodes forward. The result is empty until the timer {@link #contested} is due.
     */
    BitSet settle(long now) {
        BitSet buckets = new BitSet();
        if (contested.isDue(now)) {
            buckets = contestedHere;
            contestedHere = new BitSet();
        }
        return buckets;
    }
}
