package io.weir.engine.loop;

import io.weir.engine.facts.ClusterUpdate;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The port to the peers: this node's own decisions. The engine's thread calls it after each turn; it must not block. Facts of
 * peers arrive as {@link ClusterUpdate}.
 */
public interface Outbox {

    /** A node without peers. */
    Outbox NONE = new Outbox() {
        @Override
        public void decided(List<Decision> decisions) {}

        @Override
        public void forced(Map<ProxyTarget, Optional<Boolean>> overrides) {}

        @Override
        public void counted(Map<ProxyTarget, Long> remaining) {}
    };

    void decided(List<Decision> decisions);

    /** @param overrides of health by the operator; empty: released */
    void forced(Map<ProxyTarget, Optional<Boolean>> overrides);

    /** @param remaining connections this node has left on drained targets */
    void counted(Map<ProxyTarget, Long> remaining);
}
