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
 *
 * <pre>
 * requesting node                   responding node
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
     * A target's shared state and its age. The state expires when no node has the target configured any more.
     *
     * @param ageMs the time since the target was last known to be configured on any node; 0 if the sender has it
     */
    record AgedFact(FactKey key, SharedFact fact, long ageMs) {}

    /**
     * Starts a synchronization of facts, which are the shared health, circuit and drain states of targets.
     *
     * @param buckets the hashes of the sender's facts
     * @param kinds the kinds of facts that the sender shares
     * @param checks a hash of the sender's health check configuration, or 0 if the sender runs all checks itself
     * @param unconfirmed the facts that will expire because the sender does not have their targets configured. A
     *     receiver that has such a target renews the fact by sending it back with age 0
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
     * @param checks a copy of {@link Digest#checks}, which tells the requester whether the response is outdated
     */
    record Done(long checks) implements FactFrame {}

    /** The sender's health check results that contradict the health that the cluster has agreed on. */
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
