package io.weir.cluster.facts;

import io.weir.cluster.facts.FactFrame.AgedFact;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.model.Cluster.Sync;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;

/**
 * Sets up one node that exchanges facts (the health, drain and circuit breaker state of targets) with one peer. Records
 * the frames that the node sends and the callbacks that it makes.
 */
abstract class FactExchangeFixture {

    static final NodeId SELF = new NodeId("lb-1");
    static final NodeId PEER = new NodeId("lb-2");
    static final ProxyTarget TARGET = new ProxyTarget("web", Endpoint.of("10.0.0.1", 80));
    static final FactKey DRAIN = new FactKey(TARGET, Kind.DRAIN);
    static final NodeId OTHER_PEER = new NodeId("lb-3");
    static final Duration TIMEOUT = Duration.ofSeconds(30);
    static final long WALL_CLOCK_MS = 1_770_000_000_000L;

    static final Buckets NO_FACTS = new Buckets(new long[Buckets.COUNT]);

    final List<FactFrame> sent = new ArrayList<>();
    final List<FactFrame> gossiped = new ArrayList<>();
    final RecordedUpdates updates = new RecordedUpdates();

    static final class RecordedUpdates implements LocalChecks {
        final List<ClusterUpdate> received = new ArrayList<>();
        final List<Map<NodeId, Long>> drainCounts = new ArrayList<>();
        Set<NodeId> participants = Set.of();
        boolean peerMayBeRunning;
        Set<ProxyTarget> recheckedTargets = Set.of();
        Set<Kind> unsharedKinds = Set.of();
        Map<ProxyTarget, Set<NodeId>> remoteCheckers = Map.of();

        void update(ClusterUpdate update) {
            if (update.drainPeers().isPresent()) {
                participants = new TreeSet<>(update.drainPeers().get().awaited());
                peerMayBeRunning = update.drainPeers().get().mayBeRunning();
            } else if (!update.counts().isEmpty()) {
                update.counts().values().forEach(count -> drainCounts.add(count.connections()));
            } else if (!update.unshared().isEmpty()) {
                unsharedKinds = update.unshared();
            } else {
                received.add(update);
            }
        }

        @Override
        public void recheck(Set<ProxyTarget> targets) {
            recheckedTargets = targets;
        }

        @Override
        public void setRemoteCheckers(Map<ProxyTarget, Set<NodeId>> targets) {
            remoteCheckers = targets;
        }
    }

    FactExchange exchange(Sync sync) {
        FactNetwork network = new FactNetwork() {
            @Override
            public void gossip(byte[] frame) {
                gossiped.add(read(frame));
            }

            @Override
            public boolean send(NodeId peer, byte[] frame) {
                return sent.add(read(frame));
            }
        };
        EngineFactListener listener = new EngineFactListener(SELF, NodeId::name, updates::update, () -> updates);
        FactExchange exchange =
                new FactExchange(SELF, sync, Duration.ofSeconds(10), network, listener, new Random(1), at(0));
        exchange.setTargets(Set.of(TARGET), at(0));
        exchange.peerUp(PEER, at(0));
        sent.clear();
        return exchange;
    }

    static FactFrame read(byte[] frame) {
        return FactReader.read(frame);
    }

    static ClockReading at(long nowMs) {
        return new ClockReading(nowMs, WALL_CLOCK_MS + nowMs);
    }

    static byte[] facts(SharedFact fact) {
        return FactWriter.facts(List.of(new AgedFact(new FactKey(TARGET, fact.kind()), fact, 0)), 8_000)
                .getFirst();
    }

    static SharedFact.Drain drain(long millis) {
        return new SharedFact.Drain(new HybridTime(millis, 0, PEER), TIMEOUT, Optional.empty());
    }
}
