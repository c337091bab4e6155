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
     * A target's health, circuit or drain state. The state expires some time after all nodes have removed the target.
     *
     * @param ageMs how long ago the target was last seen in any node's configuration; 0 if the sender still has it
     */
    record AgedFact(FactKey key, SharedFact fact, long ageMs) {}

    /**
     * Asks a peer to synchronize the state of the targets, such as their health and drains.
     *
     * @param kinds the kinds of state that the sender shares
     * @param checksHash a hash of the sender's health check settings. Nodes with equal hashes divide the checks among
     *     themselves. 0 if the sender runs all checks itself
     * @param unconfirmed entries that are about to expire on the sender. To keep an entry alive, a peer that still uses
     *     the entry's target sends the entry back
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

    /** Asks the peer for the target state in certain hash buckets. Bit n of the mask selects bucket n. */
    record BucketRequest(long buckets) implements FactFrame {}

    /**
     * Ends the response to a synchronization request ({@link Digest}).
     *
     * @param checksHash the hash of the requester's health check configuration, copied from the request. If that
     *     configuration has changed in the meantime, the requester synchronizes again
     */
    record Done(long checksHash) implements FactFrame {}

    /** Carries the sender's health check results that contradict the cluster's shared health state. */
    record Results(List<Decision.Checked> entries) implements FactFrame {}

    record Counts(List<Count> counts) implements FactFrame {}

    /** The number of connections to a drained target. The start time identifies the drain. */
    record Count(ProxyTarget target, HybridTime drainStart, long connections) {}
}
