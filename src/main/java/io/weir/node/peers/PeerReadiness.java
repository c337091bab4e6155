// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.Member;
import io.weir.cluster.Membership;
import io.weir.cluster.link.Identity.Readiness;
import io.weir.cluster.link.LinkSecurity;
import io.weir.cluster.link.TestHandshake;
import io.weir.flow.ReplicationStatus;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/** Whether each live peer is ready to take over VIPs. Older Weir versions do not report this, and count as ready. */
record PeerReadiness(Map<NodeId, Readiness> byPeer) {

    /** Queries all live peers. A peer that does not respond within a few seconds is omitted. */
    static PeerReadiness query(Membership membership, IpAddress bind) {
        LinkSecurity security = membership.links().security();
        Map<NodeId, Readiness> byPeer = new TreeMap<>();
        for (Member peer : membership.members()) {
            if (peer.state().isPresent()
                    && !peer.node().equals(membership.self())
                    && TestHandshake.probe(peer.address(), bind, security) instanceof TestHandshake.Success reply) {
                byPeer.put(peer.node(), reply.node().readiness());
            }
        }
        return new PeerReadiness(byPeer);
    }

    List<NodeId> inService() {
        return peers(state -> !state.isUnready());
    }

    /** Finds a ready peer that has not received all of this node's connections. */
    Optional<NodeId> peerMissingFlows(NodeId self) {
        return peers(state -> !state.isUnready() && state.incomplete().contains(Readiness.nameHash(self))).stream()
                .findFirst();
    }

    /** Returns a peer that still has copies of a failed node's connections. */
    Optional<NodeId> holderOfOrphans(NodeId self, ReplicationStatus flows) {
        Set<Integer> known = new HashSet<>(Set.of(Readiness.nameHash(self)));
        flows.peers().forEach((peer, link) -> {
            if (link.inSync()) {
                known.add(Readiness.nameHash(peer));
            }
        });
        return peers(state -> !known.containsAll(state.owners())).stream().findFirst();
    }

    private List<NodeId> peers(Predicate<Readiness> filter) {
        return byPeer.entrySet().stream()
                .filter(peer -> filter.test(peer.getValue()))
                .map(Map.Entry::getKey)
                .toList();
    }
}
