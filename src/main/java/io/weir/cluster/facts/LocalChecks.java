package io.weir.cluster.facts;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import java.util.Map;
import java.util.Set;

/** Controls this node's own health checks. Called from within {@link FactExchange}; must not block. */
public interface LocalChecks {

    /** For a node without health checks. */
    LocalChecks NONE = new LocalChecks() {
        @Override
        public void checkAnew(Set<ProxyTarget> targets) {}

        @Override
        public void checkedElsewhere(Map<ProxyTarget, Set<NodeId>> targets) {}
    };

    /**
     * Checks these targets again at once, because the peer that reported them as unhealthy cannot withdraw its report.
     */
    void checkAnew(Set<ProxyTarget> targets);

    /** Sets the targets that only other nodes check, each with its checkers. */
    void checkedElsewhere(Map<ProxyTarget, Set<NodeId>> targets);
}
