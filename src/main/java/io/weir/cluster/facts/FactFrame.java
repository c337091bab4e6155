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
     * A fact (a target's shared state) and its age. A fact expires after its target is removed from all nodes.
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
     * @param unconfirmed facts about targets that are not in the sender's configuration. These facts will expire,
     *     unless a receiver has the target configured and renews the fact by sending it back with age 0
     */
    record Digest(Buckets buckets, Set<SharedFact.Kind> kinds, long checks, List<FactKey> unconfirmed)
            implements FactFrame {
        public Digest {
            // Leave out the kind FORCED, because earlier versions do not know it and would reject the message.
            kinds = kinds.stream()
                    .filter(kind -> kind != SharedFact.Kind.FORCED)
                    .collect(Collectors.toUnmodifiableSet());
            unconfirmed = unconfirmed.stream()
                    .filter(key -> key.kind() != SharedFact.Kind.FORCED)
                    .toList();
        }
    }

    /** Requests the entries of some hash buckets. The mask has one bit for each bucket. */
    record Wanted(long buckets) implements FactFrame {}

    /**
     * Ends the response to a {@link Digest}.
     *
     * @param checks a copy of {@link Digest#checks}, which shows the requester whether the peer has its latest hash
     */
    record Done(long checks) implements FactFrame {}

    /** The sender's health check results that contradict the cluster's shared health status of the same targets. */
    record Results(List<Decision.Checked> all) implements FactFrame {}

    /** The sender's remaining connections to drained targets. */
    record Counts(List<Count> counts) implements FactFrame {
        public Counts {
            counts = List.copyOf(counts);
        }
    }

    /** @param drain the start time of the drain, which serves as the drain's id */
    record Count(ProxyTarget target, HybridTime drain, long connections) {}
}
