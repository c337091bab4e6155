package io.weir.engine.loop;

import io.weir.engine.facts.ClusterUpdate;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Sends this node's decisions to its peers. The engine's thread calls it after each iteration, so it must not block.
 * The peers' facts arrive as {@link ClusterUpdate}.
 */
public interface Outbox {

    /** For a node without peers. */
    Outbox NONE = new Outbox() {
        @Override
        public void decided(List<Decision> decisions) {}

        @Override
        public void forced(Map<ProxyTarget, Optional<Boolean>> overrides) {}

        @Override
        public void counted(Map<ProxyTarget, Long> remaining) {}
    };

    void decided(List<Decision> decisions);

    /** @param overrides the operator's health overrides; an empty value releases one */
    void forced(Map<ProxyTarget, Optional<Boolean>> overrides);

    /** @param remaining this node's remaining connections to drained targets */
    void counted(Map<ProxyTarget, Long> remaining);
}
