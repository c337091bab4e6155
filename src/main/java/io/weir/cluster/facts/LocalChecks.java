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

    /** Checks these targets at once, because the peer that reported them unhealthy no longer checks them. */
    void checkAnew(Set<ProxyTarget> targets);

    /** Sets the targets that only other nodes check, each with the nodes that check it. */
    void checkedElsewhere(Map<ProxyTarget, Set<NodeId>> targets);
}
