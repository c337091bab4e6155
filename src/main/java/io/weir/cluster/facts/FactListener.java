package io.weir.cluster.facts;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.util.Map;
import java.util.Set;

/** Receives the results of the fact exchange. Called from within {@link FactExchange}; must not block. */
public interface FactListener {

    /** Reports the current facts about configured targets, including this node's own. Facts may be repeated. */
    void learned(Map<FactKey, SharedFact> facts);

    /** Reports the peers whose connections must end before a drain is complete. */
    void participants(Set<NodeId> peers);

    /** Reports the peers' remaining connections for one drain of a target. */
    void drainCounts(ProxyTarget target, HybridTime drain, Map<NodeId, Long> connections);

    /** Requests new checks of these targets, because no live peer still confirms their reported failure. */
    void recheck(Set<ProxyTarget> targets);

    /** Reports that the peers' facts of these kinds no longer apply. */
    void unshared(Set<Kind> kinds);

    /** Reports the targets that only other nodes check, each with those nodes. Replaces the previous report. */
    void checkedElsewhere(Map<ProxyTarget, Set<NodeId>> targets);
}
