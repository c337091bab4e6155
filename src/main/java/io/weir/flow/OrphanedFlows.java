package io.weir.flow;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Collection;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Takes over the flows of a peer that has died or left. Each live node takes a share. Some flows can stay unclaimed if
 * the nodes disagree about who is alive, so this node later takes those too.
 */
final class OrphanedFlows {

    private static final long ABSENCE_NANOS = Replication.LEAVE_GRACE.toNanos();
    private static final int MAX_TRIES = 20;

    private final NodeId self;
    private final Replicas replicas;
    private final FlowOwners owners;
    private final Map<NodeId, AbsentPeer> absentPeers = new TreeMap<>();

    /** The progress of taking over one absent peer's flows. The next step is due at {@code dueAt}. */
    private record AbsentPeer(boolean isDivided, int triesLeft, long dueAt) {}

    OrphanedFlows(NodeId self, Replicas replicas, FlowOwners owners) {
        this.self = self;
        this.replicas = replicas;
        this.owners = owners;
    }

    /** Schedules the takeover of an absent peer's flows. The delay gives the peer time to return. */
    void onAbsent(NodeId owner, long now) {
        // Do not take over the peer's flows yet. Even if its process has stopped, its BPF programs may still be
        // forwarding them.
        absentPeers.put(owner, new AbsentPeer(false, MAX_TRIES, now + ABSENCE_NANOS));
    }

    /**
     * Redistributes a dead node's flows.
     *
     * @param survivors the live nodes; the local node may be omitted
     */
    void onDead(NodeId owner, Collection<NodeId> survivors, long now) {
        divide(owner, survivors, now);
        absentPeers.forEach((other, absent) -> {
            if (absent.isDivided() && !other.equals(owner)) {
                // Also reassign the flows of peers that left earlier. Otherwise flows could lose their owner like this:
                // 1. Node A leaves, and the other nodes divide A's flows among themselves.
                // 2. Node B dies before it has taken over its share.
                claim(other, survivors);
            }
        });
    }

    private void divide(NodeId owner, Collection<NodeId> survivors, long now) {
        if (owners.incoming(owner).flows().hasConflicts()) {
            // This node may have left the idle reset of shared flows to the peer. A probe's answer restarts the timer.
            owners.own().probeIdle(Duration.ZERO);
        }
        owners.incoming(owner).onPeerDead();
        absentPeers.put(owner, new AbsentPeer(true, MAX_TRIES, now + ABSENCE_NANOS));
        claim(owner, survivors);
    }

    void onReturn(NodeId owner) {
        absentPeers.remove(owner);
    }

    void tick(Collection<NodeId> peers, long now) {
        for (NodeId owner : List.copyOf(absentPeers.keySet())) {
            AbsentPeer absent = Objects.requireNonNull(absentPeers.get(owner));
            if (now - absent.dueAt() < 0) {
                continue;
            }
            if (absent.isDivided()) {
                claim(owner, _ -> true);
                absentPeers.put(owner, new AbsentPeer(true, absent.triesLeft() - 1, now + ABSENCE_NANOS));
                if (absent.triesLeft() == 1) {
                    replicas.removeAll(owner); // give up on the remaining flows
                }
            } else {
                divide(owner, peers, now);
            }
            if (replicas.count(owner) == 0) {
                absentPeers.remove(owner);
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
        if (replicas.count(owner) > 0) {
            replicas.claim(owner, isOwn);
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
        long ownScore = score(identity, self);
        return candidates.stream().noneMatch(other -> {
            long otherScore = score(identity, other);
            return otherScore > ownScore || otherScore == ownScore && other.compareTo(self) < 0;
        });
    }

    private static long score(long identity, NodeId node) {
        return FlowFingerprint.mix(identity + FlowFingerprint.mix(node.name().hashCode()));
    }
}
