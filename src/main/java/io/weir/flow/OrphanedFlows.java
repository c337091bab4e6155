package io.weir.flow;

import io.weir.model.NodeId;
import java.util.Collection;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Decides who takes over the flows of absent nodes. The remaining nodes divide them by rendezvous hashing, and
 * each claims its share: at once if the owner is dead, and after {@link Replication#ABSENCE} if it shut down cleanly or
 * was absent when this process started, because its data path may still forward and its process may return.
 *
 * <p>Flows that are still unclaimed later are claimed by every node. So no flow is lost because two nodes had different
 * views of the cluster.
 *
 * <pre>
 * state               event                        next      action
 * none, ABSENT        owner is dead                SHARED    claims this node's share
 * none                owner left, or is missing
 *                     when this process starts     ABSENT
 * ABSENT              ABSENCE has passed           SHARED    claims this node's share
 * SHARED              another node is dead         SHARED    claims what that node's share adds to this node's
 * SHARED              ABSENCE has passed           SHARED    claims all; ends when nothing is left or after 20 attempts
 * any                 owner is back                none
 * </pre>
 */
final class OrphanedFlows {

    private static final long ABSENCE_NANOS = Replication.ABSENCE.toNanos();
    private static final int TRIES = 20;

    private final NodeId self;
    private final Shadows shadows;
    private final Function<NodeId, FlowKind> holds;
    private final Consumer<NodeId> gone;
    private final Map<NodeId, Absentee> absentees = new TreeMap<>();

    /**
     * @param shared whether this node has claimed its share
     * @param tries how many more times to try claiming all flows. An attempt fails if the flow table is full
     */
    private record Absentee(boolean shared, int tries, long due) {}

    /**
     * @param holds gives the newest kind of flow that a peer can take over
     * @param gone called with an owner before any of its flows is claimed
     */
    OrphanedFlows(NodeId self, Shadows shadows, Function<NodeId, FlowKind> holds, Consumer<NodeId> gone) {
        this.self = self;
        this.shadows = shadows;
        this.holds = holds;
        this.gone = gone;
    }

    /** Marks an owner as absent. It may return soon. */
    void absent(NodeId owner, long now) {
        absentees.put(owner, new Absentee(false, TRIES, now + ABSENCE_NANOS));
    }

    /** @param survivors the live nodes. This node is included even if it is not listed */
    void dead(NodeId owner, Collection<NodeId> survivors, long now) {
        share(owner, survivors, now);
        absentees.forEach((other, absentee) -> {
            if (absentee.shared() && !other.equals(owner)) {
                claim(other, survivors); // the dead node may not have claimed its share
            }
        });
    }

    private void share(NodeId owner, Collection<NodeId> survivors, long now) {
        gone.accept(owner);
        absentees.put(owner, new Absentee(true, TRIES, now + ABSENCE_NANOS));
        claim(owner, survivors);
    }

    void back(NodeId owner) {
        absentees.remove(owner);
    }

    /** Claims the flows that are due. */
    void tick(Collection<NodeId> peers, long now) {
        for (NodeId owner : List.copyOf(absentees.keySet())) {
            Absentee absentee = Objects.requireNonNull(absentees.get(owner));
            if (now - absentee.due() < 0) {
                continue;
            }
            if (absentee.shared()) {
                claimAll(owner, absentee, now);
            } else {
                share(owner, peers, now);
            }
            if (shadows.count(owner) == 0) {
                absentees.remove(owner);
            }
        }
    }

    private void claimAll(NodeId owner, Absentee absentee, long now) {
        claim(owner, _ -> true);
        absentees.put(owner, new Absentee(true, absentee.tries() - 1, now + ABSENCE_NANOS));
        if (absentee.tries() == 1) {
            shadows.forget(owner); // the table was full at every attempt
        }
    }

    private void claim(NodeId owner, Collection<NodeId> survivors) {
        Map<FlowKind, List<NodeId>> heirs = new EnumMap<>(FlowKind.class);
        for (FlowKind kind : FlowKind.values()) {
            heirs.put(
                    kind,
                    survivors.stream()
                            .filter(peer -> holds.apply(peer).covers(kind))
                            .toList());
        }
        claim(owner, flow -> isOwnShare(flow, heirs.getOrDefault(flow.kind(), List.of())));
    }

    private void claim(NodeId owner, Predicate<FlowRecord> mine) {
        if (shadows.count(owner) > 0) {
            shadows.claim(owner, mine);
        }
    }

    /**
     * Whether this node should claim the flow. In rendezvous hashing (Thaler and Ravishankar 1998), the node with the
     * highest hash of node and flow wins, so no messages are needed. This node competes even if not in {@code heirs}.
     */
    private boolean isOwnShare(FlowRecord flow, List<NodeId> heirs) {
        // All nodes must compute the same hash, so it uses no secret and ignores the target, on which they may
        // disagree.
        long identity = FlowFingerprint.identity(FlowFingerprint.of(flow, 0));
        long own = score(identity, self);
        return heirs.stream().noneMatch(other -> {
            long theirs = score(identity, other);
            return theirs > own || theirs == own && other.compareTo(self) < 0;
        });
    }

    private static long score(long identity, NodeId node) {
        return FlowFingerprint.mix(identity + FlowFingerprint.mix(node.name().hashCode()));
    }
}
