package io.weir.cluster.facts;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.util.Map;
import java.util.Set;

/** Receives the target state that {@link FactExchange} has synchronized with the peers. No method may block. */
public interface FactListener {

    /** Reports the cluster's current state of configured targets. The same state may be reported repeatedly. */
    void learned(Map<FactKey, SharedFact> facts);

    /** Reports the peers whose connections must end before a drain is complete. */
    void participants(Set<NodeId> peers);

    /** Reports the peers' remaining connections for one drain of a target. */
    void drainCounts(ProxyTarget target, HybridTime drain, Map<NodeId, Long> connections);

    /** Requests new health checks of these targets. A peer reported them as failed, but no longer checks them. */
    void recheck(Set<ProxyTarget> targets);

    /** Reports that sharing of these kinds of target state was disabled, so the peers' reports no longer apply. */
    void unshared(Set<Kind> kinds);

    /** Maps each target that this node need not check to the peers that check it. Replaces the previous map. */
    void checkedElsewhere(Map<ProxyTarget, Set<NodeId>> targets);
}
