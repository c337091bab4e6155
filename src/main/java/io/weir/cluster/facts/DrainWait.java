package io.weir.cluster.facts;

import io.weir.cluster.facts.FactFrame.Count;
import io.weir.engine.Conditions;
import io.weir.engine.facts.DrainPeers;
import io.weir.engine.facts.StateMaps;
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
 * Counts a draining target's connections across the whole cluster. The total may be too high, because two nodes can
 * count the same connection.
 */
public final class DrainWait {

    /** After a peer dies, a drain waits at least this long, so that other nodes can take over the peer's flows. */
    static final long MIN_HOLD_MS = 10_000;

    /** Each node's number of open connections to a draining target. */
    private static final class Counts {
        private final HybridTime drainStart;
        private final Map<NodeId, Long> peers = new TreeMap<>();
        private Optional<Count> local = Optional.empty();

        Counts(HybridTime drainStart) {
            this.drainStart = drainStart;
        }
    }

    private boolean isShared;
    private final boolean flowsAreTakenOver;
    private final FactNetwork network;
    private final EngineFactListener listener;
    private final Map<ProxyTarget, Counts> targets = new TreeMap<>();

    /** For each live peer, whether it takes part in cluster-wide drains. */
    private final Map<NodeId, Boolean> livePeers = new TreeMap<>();

    /** The peers that have died or left, each with the time at which this node stops waiting for its connections. */
    private final Map<NodeId, Long> departed = new TreeMap<>();

    /** The {@link #departed} peers that have shut down cleanly. */
    private final Set<NodeId> stopped = new TreeSet<>();

    private DrainPeers participants = DrainPeers.NONE;
    private long holdMs = MIN_HOLD_MS;
    private Predicate<NodeId> hasUnclaimedFlows = _ -> false;

    DrainWait(boolean isShared, boolean flowsAreTakenOver, FactNetwork network, EngineFactListener listener) {
        this.isShared = isShared;
        this.flowsAreTakenOver = flowsAreTakenOver;
        this.network = network;
        this.listener = listener;
    }

    void setSharing(boolean enabled) {
        isShared = enabled;
        if (!isShared) {
            departed.clear();
        }
        reportParticipants();
    }

    /**
     * Sets the interval at which nodes count their connections. After a peer dies, drains wait at least two intervals,
     * so that the other nodes have time to count the connections that they take over.
     */
    public void setCountInterval(Duration interval) {
        holdMs = Math.max(MIN_HOLD_MS, 2 * interval.toMillis());
    }

    public void setUnclaimedFlowsTest(Predicate<NodeId> predicate) {
        hasUnclaimedFlows = predicate;
    }

    /**
     * Resumes the drains after a restart. Cluster-wide drains wait a while for the peers to rejoin and report their
     * connections.
     */
    void restore(Set<NodeId> peers, Conditions conditions, long now) {
        participants = DrainPeers.allAlive(peers);
        if (isShared) {
            peers.forEach(peer -> departed.put(peer, now + holdMs));
        }
        for (var drain : conditions.drains().entrySet()) {
            publishCounts(Map.of(drain.getKey(), drain.getValue().course().current()));
        }
    }

    /** Starts counting this peer's connections to draining targets. */
    void peerUp(NodeId id) {
        livePeers.put(id, true);
        departed.remove(id);
        forget(id);
        reportParticipants();
        resend(id);
    }

    void setPeerSharing(NodeId id, boolean enabled) {
        livePeers.replace(id, enabled);
        reportParticipants();
    }

    void peerDied(NodeId id, long now) {
        removePeer(id, now + holdMs);
    }

    /** Handles a peer's clean shutdown. Keeps counting its connections until other nodes have taken them over. */
    void peerLeft(NodeId id, long now) {
        stopped.add(id);
        removePeer(id, now + Replication.LEAVE_GRACE.toMillis() + holdMs);
    }

    private void removePeer(NodeId id, long deadline) {
        boolean tookPart = Boolean.TRUE.equals(livePeers.remove(id));
        if (tookPart && isShared && flowsAreTakenOver) {
            departed.put(id, deadline);
        } else {
            forget(id);
        }
        reportParticipants();
    }

    void tick(long now) {
        departed.replaceAll((id, deadline) -> hasUnclaimedFlows.test(id) ? Math.max(deadline, now + holdMs) : deadline);
        Set<NodeId> waitedFor = new TreeSet<>(departed.keySet());
        departed.values().removeIf(deadline -> now >= deadline);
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

    void track(ProxyTarget target, Drain drain, boolean isConfigured) {
        Counts counts = targets.get(target);
        if (!drain.isDrained()) {
            targets.remove(target);
        } else if (counts == null || !counts.drainStart.equals(drain.startedAt())) {
            targets.put(target, new Counts(drain.startedAt()));
        }
        if (!isConfigured) {
            publishCounts(Map.of(target, 0L));
        }
    }

    public void publishCounts(Map<ProxyTarget, Long> remaining) {
        List<Count> counts = new ArrayList<>();
        new TreeMap<>(remaining)
                .forEach((target, connections) ->
                        setLocalCount(target, connections).ifPresent(counts::add));
        if (isShared) {
            livePeers.keySet().forEach(peer -> network.sendAll(peer, FactWriter.counts(counts)));
        }
    }

    private Optional<Count> setLocalCount(ProxyTarget target, long connections) {
        Counts counts = targets.get(target);
        if (counts == null) {
            return Optional.empty();
        }
        counts.local = Optional.of(new Count(target, counts.drainStart, connections));
        return counts.local;
    }

    void received(NodeId from, List<Count> counts) {
        for (Count count : counts) {
            Counts known = targets.get(count.target());
            if (known != null
                    && known.drainStart.equals(count.drainStart())
                    && !Objects.equals(known.peers.put(from, count.connections()), count.connections())) {
                reportDrainCounts(count.target());
            }
        }
    }

    /** Resends this node's connection counts to all peers, in case earlier messages were lost. */
    void resend(Predicate<ProxyTarget> isKnown, Predicate<ProxyTarget> isConfigured) {
        targets.keySet().removeIf(isKnown.negate());
        targets.keySet().stream().filter(isConfigured.negate()).forEach(target -> setLocalCount(target, 0));
        livePeers.keySet().forEach(this::resend);
    }

    private void resend(NodeId peer) {
        List<Count> local = targets.values().stream()
                .flatMap(counts -> counts.local.stream())
                .toList();
        network.sendAll(peer, FactWriter.counts(local));
    }

    void reportDrainCounts(ProxyTarget target) {
        Counts counts = targets.get(target);
        if (isShared && counts != null) {
            listener.drainCounts(target, counts.drainStart, Map.copyOf(counts.peers));
        }
    }

    private void reportParticipants() {
        Set<NodeId> awaited = StateMaps.keys(livePeers, takesPart -> takesPart);
        awaited.addAll(departed.keySet());
        stopped.retainAll(departed.keySet());
        DrainPeers current = isShared ? new DrainPeers(awaited, !stopped.containsAll(awaited)) : DrainPeers.NONE;
        if (!current.equals(participants)) {
            participants = current;
            listener.participants(current);
        }
    }
}
