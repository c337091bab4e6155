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
     * A fact with its age, which decides when a fact expires if no node has its target configured.
     *
     * @param ageMs the time since any node was known to have the target configured; 0 if the sender has it configured
     */
    record AgedFact(FactKey key, SharedFact fact, long ageMs) {}

    /**
     * @param buckets the digest of all facts
     * @param kinds the kinds of facts that the sender shares
     * @param checks the fingerprint of the sender's health checks, or 0 if it does not divide them with other nodes
     * @param unconfirmed the keys of facts whose targets the sender has not configured. A receiver that has such a
     *     target sends the fact back with age 0, so that it does not expire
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
     * @param checks the fingerprint from that digest, so that the asking node can tell if its checks have changed since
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
