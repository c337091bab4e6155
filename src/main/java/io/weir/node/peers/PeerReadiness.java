// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.Member;
import io.weir.cluster.Membership;
import io.weir.cluster.link.Identity.Standing;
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
record PeerReadiness(Map<NodeId, Standing> standings) {

    /** Queries all live peers. A peer that does not respond within a few seconds is omitted. */
    static PeerReadiness ask(Membership membership, IpAddress bind) {
        LinkSecurity security = membership.links().security();
        Map<NodeId, Standing> standings = new TreeMap<>();
        for (Member peer : membership.members()) {
            if (peer.state().isPresent()
                    && !peer.node().equals(membership.self())
                    && TestHandshake.to(peer.address(), bind, security) instanceof TestHandshake.Answered answered) {
                standings.put(peer.node(), answered.node().standing());
            }
        }
        return new PeerReadiness(standings);
    }

    List<NodeId> inService() {
        return peers(standing -> !standing.isOut());
    }

    /** Finds a ready peer that has not received all of this node's connections. */
    Optional<NodeId> lacking(NodeId self) {
        return peers(standing -> !standing.isOut() && standing.incomplete().contains(Standing.mark(self))).stream()
                .findFirst();
    }

    /** Finds a peer that holds the connections of a dead or restarting node; see {@link OrphanWait}. */
    Optional<NodeId> holderOfOrphans(NodeId self, ReplicationStatus flows) {
        Set<Integer> known = new HashSet<>(Set.of(Standing.mark(self)));
        flows.peers().forEach((peer, link) -> {
            if (link.inSync()) {
                known.add(Standing.mark(peer));
            }
        });
        return peers(standing -> !known.containsAll(standing.owners())).stream().findFirst();
    }

    private List<NodeId> peers(Predicate<Standing> wanted) {
        return standings.entrySet().stream()
                .filter(peer -> wanted.test(peer.getValue()))
                .map(Map.Entry::getKey)
                .toList();
    }
}
