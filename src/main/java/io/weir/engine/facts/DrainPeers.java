// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.facts;

import io.weir.model.NodeId;
import java.util.Set;

/**
 * The peers that take part in drains.
 *
 * @param awaited the peers whose connections a drain waits for, including peers that have recently stopped or died
 * @param isAnyAlive whether at least one of these peers is still a member of the cluster
 */
public record DrainPeers(Set<NodeId> awaited, boolean isAnyAlive) {

    public static final DrainPeers NONE = allAlive(Set.of());

    public DrainPeers {
        awaited = Set.copyOf(awaited);
    }

    public static DrainPeers allAlive(Set<NodeId> peers) {
        return new DrainPeers(peers, !peers.isEmpty());
    }
}
