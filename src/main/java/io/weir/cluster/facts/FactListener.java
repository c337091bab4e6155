package io.weir.cluster.facts;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.util.Map;
import java.util.Set;

/** Receives the target state that {@link FactExchange} has synchronized with the peers. No method may block. */
public interface FactListener extends LocalChecks {

    /** Reports the shared state of configured targets, such as their health. The same report may arrive again. */
    void learned(Map<FactKey, SharedFact> facts);

    /** Reports the peers that take part in drains. A drain waits for the connections on all of these peers to end. */
    void participants(Set<NodeId> peers);

    /** Reports each peer's open connections to a draining target. The timestamp {@code drain} identifies the drain. */
    void drainCounts(ProxyTarget target, HybridTime drain, Map<NodeId, Long> connections);

    /** Reports that these kinds of state are no longer shared, so that the received state should be discarded. */
    void unshared(Set<Kind> kinds);
}
