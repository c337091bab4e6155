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

    record Facts(List<AgedFact> all) implements FactFrame {
        public Facts {
            all = List.copyOf(all);
        }
    }

    /**
     * A fact about a target, and its age. The fact expires some time after the last node has removed the target.
     *
     * @param ageMs the time since any node was last known to have the target configured; 0 if the sender has it now
     */
    record AgedFact(FactKey key, SharedFact fact, long ageMs) {}

    /**
     * Starts a synchronization of facts, which are the shared health, circuit and drain states of targets.
     *
     * @param buckets one hash for each bucket of the sender's facts
     * @param kinds the kinds of facts that the sender shares
     * @param checks a hash of the sender's health check configuration, or 0 if the sender runs all checks itself
     * @param unconfirmed the facts that will expire on the sender, because it does not have their targets configured.
     *     If the receiver has such a target configured, it renews the fact by sending it back with age 0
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

    /** Requests the facts in some buckets. {@code buckets} is a mask with one bit for each bucket. */
    record Wanted(long buckets) implements FactFrame {}

    /**
     * Ends the response to a {@link Digest}.
     *
     * @param checks a copy of {@link Digest#checks}. If the requester's hash has changed since, it must ask again
     */
    record Done(long checks) implements FactFrame {}

    /** Reports the sender's own health check results for targets where they differ from the cluster-wide status. */
    record Results(List<Decision.Checked> all) implements FactFrame {}

    /** Reports how many connections the sending node still has to each drained target. */
    record Counts(List<Count> counts) implements FactFrame {
        public Counts {
            counts = List.copyOf(counts);
        }
    }

    /** The number of connections to a drained target. {@code drain} identifies the drain by its start time. */
    record Count(ProxyTarget target, HybridTime drain, long connections) {}
}
