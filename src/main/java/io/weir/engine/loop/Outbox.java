package io.weir.engine.loop;

import io.weir.engine.facts.ClusterUpdate;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Sends this node's health results, circuit changes and drains to its peers. The methods run in the engine's event
 * loop, so they must not block. Changes from peers arrive as {@link ClusterUpdate} events.
 */
public interface Outbox {

    Outbox NONE = new Outbox() {};

    default void sendDecisions(List<Decision> decisions) {}

    /** Sends health overrides to the peers. An empty value removes a target's override. */
    default void sendOverrides(Map<ProxyTarget, Optional<Boolean>> overrides) {}

    /** For each drained target, sends the number of this node's remaining connections. */
    default void sendDrainCounts(Map<ProxyTarget, Long> remaining) {}
}
