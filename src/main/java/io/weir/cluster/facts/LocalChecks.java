package io.weir.cluster.facts;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import java.util.Map;
import java.util.Set;

/** Lets {@link FactExchange} control this node's health checks. No method may block. */
public interface LocalChecks {

    LocalChecks NONE = new LocalChecks() {};

    /** Checks these targets now, because the peers' reports on their health are no longer valid. */
    default void recheck(Set<ProxyTarget> targets) {}

    /** Stops checking these targets locally, because the given peers check them. */
    default void setRemoteCheckers(Map<ProxyTarget, Set<NodeId>> targets) {}
}
