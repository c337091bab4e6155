// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.facts;

import io.weir.model.NodeId;
import java.util.Set;

/**
 * The peers that take part in drains.
 *
 * @param awaited the peers whose connections a drain waits for, including peers that have recently stopped or died
 * @param mayBeRunning false if all of these peers have shut down cleanly. A peer that seems dead may only be
 *     unreachable, because this node has lost its own link
 */
public record DrainPeers(Set<NodeId> awaited, boolean mayBeRunning) {

    public static final DrainPeers NONE = allAlive(Set.of());

    public DrainPeers {
        awaited = Set.copyOf(awaited);
    }

    public static DrainPeers allAlive(Set<NodeId> peers) {
        return new DrainPeers(peers, !peers.isEmpty());
    }
}
