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
 * Tracks the nodes that a drain must wait for, and how many connections each node has left. Sends this node's
 * connection counts to the peers and receives their counts.
 *
 * <p>When a node dies or leaves, its connections stay open, but are not counted until another node takes them over. A
 * drain therefore keeps using the absent node's last count until all of that node's flows have been taken over, and for
 * a grace period after that.
 */
public final class DrainWait {

    /** After a peer dies, a drain waits at least this long, so that other nodes can take over the peer's flows. */
    static final long MIN_HOLD_MS = 10_000;

    private boolean isShared;
    private final boolean isClaimed;
    private final FactNetwork network;
    private final FactListener listener;
    private final DrainCounts drainCounts = new DrainCounts();

    /** For each live peer, whether it takes part in cluster-wide drains. */
    private final Map<NodeId, Boolean> living = new TreeMap<>();

    /** Maps each dead or departed peer to the time at which drains stop waiting for its connections. */
    private final Map<NodeId, Long> departed = new TreeMap<>();

    private Set<NodeId> participants = Set.of();
    private long holdMs = MIN_HOLD_MS;
    private Predicate<NodeId> isHeld = _ -> false;

    /** @param isClaimed whether the surviving nodes take over the connections of a dead node */
    DrainWait(boolean isShared, boolean isClaimed, FactNetwork network, FactListener listener) {
        this.isShared = isShared;
        this.isClaimed = isClaimed;
        this.network = network;
        this.listener = listener;
    }

    void share(boolean drains) {
        isShared = drains;
        if (!isShared) {
            departed.clear();
        }
        reportParticipants();
    }

    /**
     * Sets the interval at which the connections of a draining target are counted. After a peer dies, a drain waits at
     * least two intervals. This gives the other nodes time to count the flows that they take over from the peer.
     */
    public void drainCountInterval(Duration interval) {
        holdMs = Math.max(MIN_HOLD_MS, 2 * interval.toMillis());
    }

    /** Sets a predicate that tells whether an absent peer still has flows that no other node has taken over. */
    public void unclaimedFlows(Predicate<NodeId> held) {
        isHeld = held;
    }

    /** Restores the drains after a restart. The drains wait for each of {@code peers} to rejoin, up to a timeout. */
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

    /** Adds a peer that joined or restarted. Until it reports otherwise, it is assumed to take part in drains. */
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

    /**
     * Handles a peer's clean shutdown. The peer may just be restarting, so the other nodes wait for
     * {@link Replication#ABSENCE} before they take over its flows. A drain must therefore wait that much longer.
     */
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

    /** Tracks a target's drain. If the target is not configured here, reports 0 connections to the peers. */
    void follow(ProxyTarget target, Drain drain, boolean isConfigured) {
        drainCounts.follow(target, drain);
        if (!isConfigured) {
            counted(Map.of(target, 0L));
        }
    }

    /** Records this node's remaining connections to each draining target, and sends the counts to the peers. */
    public void counted(Map<ProxyTarget, Long> remaining) {
        List<Count> counts = new ArrayList<>();
        new TreeMap<>(remaining)
                .forEach((target, connections) ->
                        drainCounts.own(target, connections).ifPresent(counts::add));
        if (isShared) {
            living.keySet().forEach(peer -> network.sendAll(peer, FactWriter.counts(counts)));
        }
    }

    void received(NodeId from, List<Count> counts) {
        for (Count count : counts) {
            if (drainCounts.update(from, count)) {
                reportDrainCounts(count.target());
            }
        }
    }

    /** Resends this node's connection counts to all peers, in case earlier messages were lost. */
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
