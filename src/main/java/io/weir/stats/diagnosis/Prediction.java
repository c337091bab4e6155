// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/**
 * What the data path would do with a connection.
 *
 * @param proxy its number; empty without a listener
 * @param target empty if none was chosen
 * @param reason why it is refused, or why it needs the kernel's help, as counters name it
 * @param isRefused whether that reason keeps it from its target
 * @param sniRoute the name of the route that its server name takes
 * @param slots how many slots of its group's table each target has, by index
 * @param source what the target sees in place of the client; its port is 0 until there is a record
 * @param record that it has already
 */
public record Prediction(
        Optional<Integer> proxy,
        Optional<Flow.Peer> target,
        Optional<String> reason,
        boolean isRefused,
        Optional<String> sniRoute,
        Choice choice,
        Map<Integer, Integer> slots,
        Optional<Flow.Peer> source,
        Optional<Hop> hop,
        Optional<Recorded> record) {

    /** In the order of {@code enum choice_by}. */
    public enum Choice {
        HASH,
        CLIENT,
        STORED,
        TURN,
        LOAD,
        RECORD
    }

    public record Hop(IpAddress address, String interfaceName) {}

    /** @param owner the peer that carries it; empty for this node */
    public record Recorded(String state, Duration age, Duration idle, Optional<NodeId> owner) {

        /** The state of a connection that is over. The prediction is then about the next one from its port. */
        public static final String CLOSED = "closed";

        boolean isClosed() {
            return state.equals(CLOSED);
        }
    }
}
