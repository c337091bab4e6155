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
 *                               ←   FACTS of the buckets that differ, WANTED for the same buckets, DONE
 * FACTS                         →
 * </pre>
 *
 * Nodes also send FACTS without a request, as gossip.
 */
sealed interface FactFrame {

    record Facts(List<AgedFact> all) implements FactFrame {}

    /**
     * A target's health, circuit or drain state. It expires some time after all nodes have removed the target.
     *
     * @param ageMs how long ago the target was last seen in a node's configuration; 0 if it is in the sender's
     */
    record AgedFact(FactKey key, SharedFact fact, long ageMs) {}

    /**
     * Asks a peer to synchronize the state of the targets, such as their health and drains.
     *
     * @param kinds the kinds of state that the sender shares
     * @param checks a hash of the sender's health check configuration. Nodes with the same hash share the work of
     *     checking. 0 means that the sender runs all checks itself
     * @param unconfirmed state entries that the sender will soon delete. The peer refreshes an entry by sending it
     *     back, if the peer still uses the target
     */
    record Digest(Buckets buckets, Set<SharedFact.Kind> kinds, long checks, List<FactKey> unconfirmed)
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
    record Wanted(long buckets) implements FactFrame {}

    /**
     * Ends the response to a synchronization request ({@link Digest}).
     *
     * @param checks echoes the request's hash of the health check configuration. The requester sends a new request if
     *     this hash is out of date
     */
    record Done(long checks) implements FactFrame {}

    /** Carries the sender's health check results that contradict the cluster's shared health state. */
    record Results(List<Decision.Checked> all) implements FactFrame {}

    record Counts(List<Count> counts) implements FactFrame {}

    /** The number of connections to a drained target. {@code drain} identifies the drain by its start time. */
    record Count(ProxyTarget target, HybridTime drain, long connections) {}
}
