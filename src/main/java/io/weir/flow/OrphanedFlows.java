package io.weir.flow;

import io.weir.model.NodeId;
import java.util.Collection;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Takes over the flows of a peer that is gone. If the peer is known to be dead, this happens at once. A peer that was
 * only stopped, or that this node has not seen yet, may still be forwarding. Such a peer first gets {@link
 * Replication#ABSENCE} to return.
 *
 * <p>The takeover has two rounds. First, each live node takes its share of the flows, by rendezvous hashing. This can
 * miss flows if the nodes disagree about who is alive. So after another wait, this node takes all remaining flows.
 */
final class OrphanedFlows {

    private static final long ABSENCE_NANOS = Replication.ABSENCE.toNanos();
    private static final int TRIES = 20;

    private final NodeId self;
    private final Shadows shadows;
    private final FlowOwners owners;
    private final Map<NodeId, Absentee> absentees = new TreeMap<>();

    /**
     * @param shared whether the absent node's flows have already been divided among the live nodes
     * @param tries how many more times to try taking over leftover flows. A try fails if the flow table is full
     */
    private record Absentee(boolean shared, int tries, long due) {}

    OrphanedFlows(NodeId self, Shadows shadows, FlowOwners owners) {
        this.self = self;
        this.shadows = shadows;
        this.owners = owners;
    }

    /** Schedules the takeover of an absent peer's flows. The delay gives the peer time to return. */
    void absent(NodeId owner, long now) {
        absentees.put(owner, new Absentee(false, TRIES, now + ABSENCE_NANOS));
    }

    /**
     * Redistributes a dead node's flows.
     *
     * @param survivors the live nodes; the local node may be omitted
     */
    void dead(NodeId owner, Collection<NodeId> survivors, long now) {
        share(owner, survivors, now);
        absentees.forEach((other, absentee) -> {
            if (absentee.shared() && !other.equals(owner)) {
                // The node "other" left earlier, and its flows were divided among the remaining nodes. The node "owner"
                // may have died before taking its share, so divide those flows again.
                claim(other, survivors);
            }
        });
    }

    private void share(NodeId owner, Collection<NodeId> survivors, long now) {
        owners.incoming(owner).dead();
        absentees.put(owner, new Absentee(true, TRIES, now + ABSENCE_NANOS));
        claim(owner, survivors);
    }

    void back(NodeId owner) {
        absentees.remove(owner);
    }

    void tick(Collection<NodeId> peers, long now) {
        for (NodeId owner : List.copyOf(absentees.keySet())) {
            Absentee absentee = Objects.requireNonNull(absentees.get(owner));
            if (now - absentee.due() < 0) {
                continue;
            }
            if (absentee.shared()) {
                claim(owner, _ -> true);
                absentees.put(owner, new Absentee(true, absentee.tries() - 1, now + ABSENCE_NANOS));
                if (absentee.tries() == 1) {
                    shadows.forget(owner); // last attempt: discard the replicas that did not fit into the flow table
                }
            } else {
                share(owner, peers, now);
            }
            if (shadows.count(owner) == 0) {
                absentees.remove(owner);
            }
        }
    }

    private void claim(NodeId owner, Collection<NodeId> survivors) {
        Map<FlowKind, List<NodeId>> candidates = new EnumMap<>(FlowKind.class);
        for (FlowKind kind : FlowKind.values()) {
            Predicate<NodeId> supportsKind = peer -> owners.newestKindOf(peer).covers(kind);
            candidates.put(kind, survivors.stream().filter(supportsKind).toList());
        }
        claim(owner, flow -> isOwnShare(flow, candidates.getOrDefault(flow.kind(), List.of())));
    }

    private void claim(NodeId owner, Predicate<FlowRecord> isOwn) {
        if (shadows.count(owner) > 0) {
            shadows.claim(owner, isOwn);
        }
    }

    /**
     * Whether this node should take over the flow. Each candidate node gets a score, which is a hash of its name and
     * the flow. The highest score wins, so the nodes need no messages to agree (rendezvous hashing, Thaler and
     * Ravishankar 1998). This node is always a candidate.
     */
    private boolean isOwnShare(FlowRecord flow, List<NodeId> candidates) {
        // All nodes must get the same hash, so use 0 as the secret key and hash only protocol, client and VIP.
        long identity = FlowFingerprint.identity(FlowFingerprint.of(flow, 0));
        long own = score(identity, self);
        return candidates.stream().noneMatch(other -> {
            long otherScore = score(identity, other);
            return otherScore > own || otherScore == own && other.compareTo(self) < 0;
        });
    }

    private static long score(long identity, NodeId node) {
        return FlowFingerprint.mix(identity + FlowFingerprint.mix(node.name().hashCode()));
    }
}
