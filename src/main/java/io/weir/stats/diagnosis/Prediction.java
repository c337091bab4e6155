// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.stats.Reason;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/**
 * What the data path would do with a connection.
 *
 * @param proxy the proxy's ID; empty if no listener matches
 * @param target the target; empty if none was chosen
 * @param reason why the data path would drop the packets or pass them to the kernel's stack
 * @param sniRoute the name of the matching SNI route
 * @param slots the number of slots that each target has in the Maglev table, by target index
 * @param source the translated source that the target sees; its port is 0 until a flow record exists
 */
public record Prediction(
        Optional<Integer> proxy,
        Optional<Flow.Peer> target,
        Optional<Reason> reason,
        Optional<String> sniRoute,
        Choice choice,
        Map<Integer, Integer> slots,
        Optional<Flow.Peer> source,
        Optional<Hop> hop,
        Optional<FlowEntry> record) {

    /** How the target was chosen. The order matches {@code enum choice_by} in the BPF code. */
    public enum Choice {
        HASH,
        CLIENT,
        STORED,
        TURN,
        LOAD,
        RECORD,
        DATAGRAM
    }

    public record Hop(IpAddress address, String interfaceName) {}

    /** A connection's entry in the flow table. {@code owner} is set only if the flow belongs to a peer. */
    public record FlowEntry(String state, Duration age, Duration idle, Optional<NodeId> owner) {

        /** The value of {@code state} for a connection that has ended. */
        public static final String CLOSED = "closed";

        boolean isClosed() {
            return state.equals(CLOSED);
        }
    }
}
