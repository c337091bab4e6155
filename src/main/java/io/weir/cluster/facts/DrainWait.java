package io.weir.cluster.facts;

import io.weir.cluster.facts.FactFrame.Count;
import io.weir.engine.Conditions;
import io.weir.flow.Replication;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.SharedFact.Drain;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * Tracks the nodes that a drain must wait for, and how many connections each has left. Sends this node's counts to the
 * peers and receives theirs.
 *
 * <p>The connections of a dead or departed node are still open, but a live node counts one only after claiming it or
 * receiving its packets. So a drain keeps using the absent node's last count until all of its replicated flows here are
 * claimed, and for a hold time after that.
 */
public final class DrainWait {

    /** The minimum hold time. Peers need it to declare a node dead and to report the flows that they claimed. */
    static final long MIN_HOLD_MS = 10_000;

    private boolean isShared;
    private final boolean isClaimed;
    private final FactNetwork network;
    private final FactListener listener;
    private final DrainCounts drainCounts = new DrainCounts();

    /** The peers that are up, and whether each shares drains. */
    private final Map<NodeId, Boolean> living = new TreeMap<>();

    /** Dead or departed peers that shared drains, each with the time at which drains stop waiting for it. */
    private final Map<NodeId, Long> departed = new TreeMap<>();

    private Set<NodeId> participants = Set.of();
    private long holdMs = MIN_HOLD_MS;
    private Predicate<NodeId> isHeld = _ -> false;

    /**
     * @param isShared whether this node shares drains
     * @param isClaimed whether other nodes claim the connections of a dead node
     */
    DrainWait(boolean isShared, boolean isClaimed, FactNetwork network, FactListener listener) {
        this.isShared = isShared;
        this.isClaimed = isClaimed;
        this.network = network;
        this.listener = listener;
    }

    /** @param drains whether this node shares drains from now on */
    void share(boolean drains) {
        isShared = drains;
        if (!isShared) {
            departed.clear();
        }
        reportParticipants();
    }

    /** Sets how often nodes count connections, and extends the hold time so that claimed ones get counted. */
    public void drainCountInterval(Duration interval) {
        holdMs = Math.max(MIN_HOLD_MS, 2 * interval.toMillis());
    }

    /** @param held tests whether this node has replicated flows of a peer that are still unclaimed */
    public void unclaimedFlows(Predicate<NodeId> held) {
        isHeld = held;
    }

    /** Restores an earlier process's drains. They wait for each former peer until it is up or the hold time ends. */
    void restore(Set<NodeId> peers, Conditions conditions, long now) {
        participants = peers;
        if (isShared) {
            peers.forEach(peer -> departed.put(peer, now + holdMs));
        }
        conditions
                .drains()
                .forEach(
                        (target, drain) -> counted(Map.of(target, drain.course().current())));
    }

    /** A peer is up, possibly after a restart. It has not yet reported what it shares. */
    void up(NodeId id) {
        living.put(id, true);
        departed.remove(id);
        forget(id);
        reportParticipants();
        repeat(id);
    }

    void shares(NodeId id, boolean drains) {
        living.replace(id, drains);
        reportParticipants();
    }

    void died(NodeId id, long now) {
        gone(id, now + holdMs);
    }

    /** Handles a clean shutdown. Drains wait longer, because the peer's connections are claimed only after a delay. */
    void left(NodeId id, long now) {
        gone(id, now + Replication.ABSENCE.toMillis() + holdMs);
    }

    private void gone(NodeId id, long until) {
        boolean tookPart = Boolean.TRUE.equals(living.remove(id));
        if (tookPart && isShared && isClaimed) {
            departed.put(id, until);
        } else {
            forget(id);
        }
        reportParticipants();
    }

    void tick(long now) {
        departed.replaceAll((id, until) -> isHeld.test(id) ? Math.max(until, now + holdMs) : until);
        Set<NodeId> waitedFor = new TreeSet<>(departed.keySet());
        departed.values().removeIf(until -> now >= until);
        waitedFor.stream().filter(id -> !departed.containsKey(id)).forEach(this::forget);
        reportParticipants();
    }

    private void forget(NodeId id) {
        drainCounts.forget(id).forEach(this::reportDrainCounts);
    }

    /**
     * Tracks the current drain of a target. If the target is not configured here, this node reports zero connections.
     */
    void follow(ProxyTarget target, Drain drain, boolean isConfigured) {
        drainCounts.follow(target, drain);
        if (!isConfigured) {
            counted(Map.of(target, 0L));
        }
    }

    /** Sets this node's remaining connections to drained targets, and sends them to the peers. */
    public void counted(Map<ProxyTarget, Long> remaining) {
        List<Count> counts = new ArrayList<>();
        new TreeMap<>(remaining)
                .forEach((target, connections) ->
                        drainCounts.own(target, connections).ifPresent(counts::add));
        if (isShared) {
            living.keySet().forEach(peer -> network.sendAll(peer, FactWriter.counts(counts)));
        }
    }

    /** Records a peer's remaining connections to drained targets. */
    void received(NodeId from, List<Count> counts) {
        for (Count count : counts) {
            if (drainCounts.update(from, count)) {
                reportDrainCounts(count.target());
            }
        }
    }

    /** Sends the counts to all peers again, because some may have been lost. */
    void repeat(Predicate<ProxyTarget> isKnown, Predicate<ProxyTarget> isConfigured) {
        drainCounts.retain(isKnown);
        drainCounts.drained().stream().filter(isConfigured.negate()).forEach(target -> drainCounts.own(target, 0));
        living.keySet().forEach(this::repeat);
    }

    private void repeat(NodeId peer) {
        network.sendAll(peer, FactWriter.counts(drainCounts.own()));
    }

    void reportDrainCounts(ProxyTarget target) {
        if (isShared) {
            drainCounts
                    .drain(target)
                    .ifPresent(drain -> listener.drainCounts(target, drain, drainCounts.peers(target)));
        }
    }

    private void reportParticipants() {
        Set<NodeId> now = new TreeSet<>();
        if (isShared) {
            now.addAll(departed.keySet());
            living.forEach((id, takesPart) -> {
                if (takesPart) {
                    now.add(id);
                }
            });
        }
        if (!now.equals(participants)) {
            participants = now;
            listener.participants(now);
        }
    }
}
