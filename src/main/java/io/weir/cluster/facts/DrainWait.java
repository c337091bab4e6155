package io.weir.cluster.facts;

import io.weir.cluster.facts.FactFrame.Count;
import io.weir.engine.Conditions;
import io.weir.flow.Replication;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact.Drain;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * Exchanges connection counts with the peers, so that a drain can wait for the connections on all nodes. The total is
 * too high if two nodes count one connection, as in asymmetric routing or for a few seconds after a failover.
 *
 * <p>When a peer dies or leaves, its connections stay open, but nobody reports them. This class therefore keeps the
 * peer's last count until shortly after other nodes have taken the connections over.
 */
public final class DrainWait {

    /** After a peer dies, a drain waits at least this long, so that other nodes can take over the peer's flows. */
    static final long MIN_HOLD_MS = 10_000;

    /** Each node's number of open connections to a draining target. */
    private static final class Counts {
        private final HybridTime drain;
        private final Map<NodeId, Long> peers = new TreeMap<>();
        private Optional<Count> own = Optional.empty();

        Counts(HybridTime drain) {
            this.drain = drain;
        }
    }

    private boolean isShared;
    private final boolean flowsAreTakenOver;
    private final FactNetwork network;
    private final EngineFactListener listener;
    private final Map<ProxyTarget, Counts> targets = new TreeMap<>();

    /** For each live peer, whether it takes part in cluster-wide drains. */
    private final Map<NodeId, Boolean> living = new TreeMap<>();

    /** For each peer that died or left, the time until which drains keep waiting for its connections. */
    private final Map<NodeId, Long> departed = new TreeMap<>();

    private Set<NodeId> participants = Set.of();
    private long holdMs = MIN_HOLD_MS;
    private Predicate<NodeId> hasUnclaimedFlows = _ -> false;

    DrainWait(boolean isShared, boolean flowsAreTakenOver, FactNetwork network, EngineFactListener listener) {
        this.isShared = isShared;
        this.flowsAreTakenOver = flowsAreTakenOver;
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
     * Sets how often the nodes count their connections. After a peer dies, drains wait at least two such intervals.
     * This gives other nodes time to take over the peer's connections and include them in their counts.
     */
    public void drainCountInterval(Duration interval) {
        holdMs = Math.max(MIN_HOLD_MS, 2 * interval.toMillis());
    }

    public void unclaimedFlows(Predicate<NodeId> held) {
        hasUnclaimedFlows = held;
    }

    /** Restores the drains after a restart. Peers may still have connections, so drains give them time to rejoin. */
    void restore(Set<NodeId> peers, Conditions conditions, long now) {
        participants = peers;
        if (isShared) {
            peers.forEach(peer -> departed.put(peer, now + holdMs));
        }
        for (var drain : conditions.drains().entrySet()) {
            counted(Map.of(drain.getKey(), drain.getValue().course().current()));
        }
    }

    /** Adds a peer. Drains wait for the peer's connections too, unless the peer has drain sharing turned off. */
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
     * Handles a peer's clean shutdown. The peer's connections may still be open, so drains must wait until other nodes
     * have taken them over. The takeover starts {@link Replication#ABSENCE} after the shutdown.
     */
    void left(NodeId id, long now) {
        gone(id, now + Replication.ABSENCE.toMillis() + holdMs);
    }

    private void gone(NodeId id, long until) {
        boolean tookPart = Boolean.TRUE.equals(living.remove(id));
        if (tookPart && isShared && flowsAreTakenOver) {
            departed.put(id, until);
        } else {
            forget(id);
        }
        reportParticipants();
    }

    void tick(long now) {
        departed.replaceAll((id, until) -> hasUnclaimedFlows.test(id) ? Math.max(until, now + holdMs) : until);
        Set<NodeId> waitedFor = new TreeSet<>(departed.keySet());
        departed.values().removeIf(until -> now >= until);
        waitedFor.stream().filter(id -> !departed.containsKey(id)).forEach(this::forget);
        reportParticipants();
    }

    private void forget(NodeId id) {
        targets.forEach((target, counts) -> {
            if (counts.peers.remove(id) != null) {
                reportDrainCounts(target);
            }
        });
    }

    void follow(ProxyTarget target, Drain drain, boolean isConfigured) {
        Counts counts = targets.get(target);
        if (!drain.isDrained()) {
            targets.remove(target);
        } else if (counts == null || !counts.drain.equals(drain.began())) {
            targets.put(target, new Counts(drain.began()));
        }
        if (!isConfigured) {
            counted(Map.of(target, 0L));
        }
    }

    public void counted(Map<ProxyTarget, Long> remaining) {
        List<Count> counts = new ArrayList<>();
        new TreeMap<>(remaining)
                .forEach((target, connections) ->
                        setOwnCount(target, connections).ifPresent(counts::add));
        if (isShared) {
            living.keySet().forEach(peer -> network.sendAll(peer, FactWriter.counts(counts)));
        }
    }

    private Optional<Count> setOwnCount(ProxyTarget target, long connections) {
        Counts counts = targets.get(target);
        if (counts == null) {
            return Optional.empty();
        }
        counts.own = Optional.of(new Count(target, counts.drain, connections));
        return counts.own;
    }

    void received(NodeId from, List<Count> counts) {
        for (Count count : counts) {
            Counts known = targets.get(count.target());
            if (known != null
                    && known.drain.equals(count.drain())
                    && !Objects.equals(known.peers.put(from, count.connections()), count.connections())) {
                reportDrainCounts(count.target());
            }
        }
    }

    /** Resends this node's connection counts to all peers, in case earlier messages were lost. */
    void repeat(Predicate<ProxyTarget> isKnown, Predicate<ProxyTarget> isConfigured) {
        targets.keySet().removeIf(isKnown.negate());
        targets.keySet().stream().filter(isConfigured.negate()).forEach(target -> setOwnCount(target, 0));
        living.keySet().forEach(this::repeat);
    }

    private void repeat(NodeId peer) {
        List<Count> own =
                targets.values().stream().flatMap(counts -> counts.own.stream()).toList();
        network.sendAll(peer, FactWriter.counts(own));
    }

    void reportDrainCounts(ProxyTarget target) {
        Counts counts = targets.get(target);
        if (isShared && counts != null) {
            listener.drainCounts(target, counts.drain, Map.copyOf(counts.peers));
        }
    }

    private void reportParticipants() {
        Set<NodeId> current = new TreeSet<>();
        if (isShared) {
            current.addAll(departed.keySet());
            living.keySet().stream()
                    .filter(id -> living.getOrDefault(id, false))
                    .forEach(current::add);
        }
        if (!current.equals(participants)) {
            participants = current;
            listener.participants(current);
        }
    }
}
