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
 * DIGEST of all it knows        →
 *                               ←   FACTS in which it differs, WANTED what the other has of these, DONE
 * FACTS                         →
 * </pre>
 *
 * FACTS are also sent as gossip.
 */
sealed interface FactFrame {

    /** @param all the facts with their ages */
    record Facts(List<AgedFact> all) implements FactFrame {
        public Facts {
            all = List.copyOf(all);
        }
    }

    /**
     * A fact, and how long ago some node was known to have its target configured. Facts without such a node expire.
     *
     * @param ageMs 0 if the sender has the target configured
     */
    record AgedFact(FactKey key, SharedFact fact, long ageMs) {}

    /**
     * @param buckets digest of all facts
     * @param kinds kinds of facts that the sender shares
     * @param checks fingerprint of the sender's health checks; nodes with the same one divide them. 0: the sender does
     *     not divide its checks
     * @param unconfirmed facts about targets that the sender has not configured; a receiver that has them configured
     *     answers with these facts
     */
    record Digest(Buckets buckets, Set<SharedFact.Kind> kinds, long checks, List<FactKey> unconfirmed)
            implements FactFrame {
        public Digest {
            // Nodes of all versions read digests, and the earlier ones refuse a digest with a kind that they do not
            // know.
            kinds = kinds.stream()
                    .filter(kind -> kind != SharedFact.Kind.FORCED)
                    .collect(Collectors.toUnmodifiableSet());
            unconfirmed = unconfirmed.stream()
                    .filter(key -> key.kind() != SharedFact.Kind.FORCED)
                    .toList();
        }
    }

    /** @param buckets a bit for each bucket whose facts are requested */
    record Wanted(long buckets) implements FactFrame {}

    /**
     * The answer to a digest is complete.
     *
     * @param checks copied from that digest, because its sender's checks may have changed since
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

    /** @param drain start time of the drain, which identifies it */
    record Count(ProxyTarget target, HybridTime drain, long connections) {}
}
