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
 * Takes over the flows of a node that is gone, called the owner. This happens in two steps:
 * <ol>
 * <li>The remaining nodes divide the flows by rendezvous hashing, and each node takes over its share. If another node
 *     then dies, the flows are divided again.
 * <li>Each node waits for {@link Replication#ABSENCE}, and then takes over all flows that are left. So no flow is lost,
 *     even if the nodes had different views of the cluster. This step, including the wait, repeats until no flow is
 *     left, at most 20 times.
 * </ol>
 *
 * <p>If the owner is dead, step 1 runs at once. If the owner shut down cleanly, or was missing when this process
 * started, step 1 is delayed by {@link Replication#ABSENCE}. Such an owner may still be forwarding, or may return.
 * If the owner returns, the remaining steps are cancelled.
 */
final class OrphanedFlows {

    private static final long ABSENCE_NANOS = Replication.ABSENCE.toNanos();
    private static final int TRIES = 20;

    private final NodeId self;
    private final Shadows shadows;
    private final FlowOwners owners;
    private final Map<NodeId, Absentee> absentees = new TreeMap<>();

    /**
     * @param shared whether this node has already taken over its share of the absent node's flows
     * @param tries the attempts left to take over the remaining flows. An attempt fails if the flow table is full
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
                // The node "other" left earlier, and "owner" may have died before taking over its share of that node's
                // flows. So distribute those flows again.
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
