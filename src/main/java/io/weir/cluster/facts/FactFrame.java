package io.weir.cluster.facts;

import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The messages with which two nodes synchronize their facts (the health, circuit and drain state of targets).
 * Facts are grouped into buckets. A digest has one hash per bucket, so that only differing buckets need to be sent.
 *
 * <pre>
 * requesting node                   responding node
 * DIGEST of all its facts       →
 *                               ←   FACTS of the buckets that differ, BUCKET_REQUEST for the same buckets, DONE
 * FACTS                         →
 * </pre>
 *
 * Nodes also send FACTS without a request, as gossip.
 */
sealed interface FactFrame {

    record Facts(List<AgedFact> entries) implements FactFrame {}

    /**
     * A target's state and its age. Nodes use the age to decide when to forget the state of a removed target.
     *
     * @param ageMs the time since the target was removed, or 0 if the sender still uses it
     */
    record AgedFact(FactKey key, SharedFact fact, long ageMs) {}

    /**
     * Summarizes the sender's state, so that a peer can reply with the differences.
     *
     * @param kinds what the sender shares, such as health or drains
     * @param checksHash identifies the sender's health check settings; 0 if checks are not shared
     * @param unconfirmed entries that will soon expire unless a peer confirms that their targets still exist
     */
    record Digest(Buckets buckets, Set<SharedFact.Kind> kinds, long checksHash, List<FactKey> unconfirmed)
            implements FactFrame {
        public Digest {
            // Omit FORCED (health overrides): earlier Weir versions do not know this kind and would reject the message.
            kinds = kinds.stream()
                    .filter(kind -> kind != SharedFact.Kind.FORCED)
                    .collect(Collectors.toUnmodifiableSet());
            unconfirmed = unconfirmed.stream()
                    .filter(key -> key.kind() != SharedFact.Kind.FORCED)
                    .toList();
        }
    }

    /**
     * Asks the peer for the state of those targets that hash to the given buckets. Bit n of the mask selects bucket n.
     */
    record BucketRequest(long buckets) implements FactFrame {}

    /**
     * The last message of the response to a {@link Digest}.
     *
     * @param checksHash echoed from the request, so that the requester notices if its health check settings have
     *     changed in the meantime
     */
    record Done(long checksHash) implements FactFrame {}

    /** Health check results on which the sender disagrees with the cluster. */
    record Results(List<Decision.Checked> entries) implements FactFrame {}

    record Counts(List<Count> counts) implements FactFrame {}

    /** The number of connections to a drained target. The start time identifies the drain. */
    record Count(ProxyTarget target, HybridTime drainStart, long connections) {}
}
