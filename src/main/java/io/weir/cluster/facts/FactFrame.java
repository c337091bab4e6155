package io.weir.cluster.facts;

import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The messages of the fact exchange.
 *
 * <pre>
 * asks                              answers
 * DIGEST of all its facts       →
 *                               ←   FACTS of the buckets that differ, WANTED for the same buckets, DONE
 * FACTS                         →
 * </pre>
 *
 * FACTS are also sent as gossip.
 */
sealed interface FactFrame {

    record Facts(List<AgedFact> all) implements FactFrame {
        public Facts {
            all = List.copyOf(all);
        }
    }

    /**
     * A fact with its age. Facts about targets that no node has configured expire by this age.
     *
     * @param ageMs the time since some node was known to have the target configured; 0 if the sender has
     */
    record AgedFact(FactKey key, SharedFact fact, long ageMs) {}

    /**
     * @param buckets the digest of all facts
     * @param kinds the kinds of facts that the sender shares
     * @param checks the fingerprint of the sender's health checks, or 0 if it does not divide them with other nodes
     * @param unconfirmed facts about targets that the sender has not configured. A receiver that has them configured
     *     answers with these facts, which resets their age
     */
    record Digest(Buckets buckets, Set<SharedFact.Kind> kinds, long checks, List<FactKey> unconfirmed)
            implements FactFrame {
        public Digest {
            // Earlier versions refuse a digest with a kind that they do not know.
            kinds = kinds.stream()
                    .filter(kind -> kind != SharedFact.Kind.FORCED)
                    .collect(Collectors.toUnmodifiableSet());
            unconfirmed = unconfirmed.stream()
                    .filter(key -> key.kind() != SharedFact.Kind.FORCED)
                    .toList();
        }
    }

    /** @param buckets a mask with one bit for each bucket whose facts are requested */
    record Wanted(long buckets) implements FactFrame {}

    /**
     * Ends the answer to a digest.
     *
     * @param checks copied from the digest, because its sender's checks may have changed since
     */
    record Done(long checks) implements FactFrame {}

    /** The results of the sender's checks that differ from the cluster's facts. */
    record Results(List<Decision.Checked> all) implements FactFrame {}

    /** The sender's remaining connections to drained targets. */
    record Counts(List<Count> counts) implements FactFrame {
        public Counts {
            counts = List.copyOf(counts);
        }
    }

    /** @param drain the start time of the drain, which identifies it */
    record Count(ProxyTarget target, HybridTime drain, long connections) {}
}
