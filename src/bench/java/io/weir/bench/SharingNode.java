package io.weir.bench;

import io.weir.cluster.Membership;
import io.weir.cluster.SharedFacts;
import io.weir.cluster.facts.LocalChecks;
import io.weir.engine.facts.Event;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.flow.FlowRecord;
import io.weir.flow.NoFlows;
import io.weir.flow.ReplicationThread;
import io.weir.flow.Shadows;
import io.weir.model.Cluster;
import io.weir.model.NodeId;
import io.weir.testing.MemoryDataplane;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;

/** A cluster node that runs membership, target state sharing and flow replication, but forwards no traffic. */
final class SharingNode implements AutoCloseable {

    private final SharedFacts facts;
    private final Engine engine;
    private final ReplicationThread flows;

    SharingNode(Membership membership) {
        facts = new SharedFacts(membership.self(), Cluster.DEFAULT);
        engine = new Engine(new MemoryDataplane(), (CountedFlows) _ -> 0, TargetCounters.NONE, facts).start();
        engine.tell(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));
        engine.submit(new Event.Apply(MemoryDataplane.TWO_TARGETS)).join();
        flows = ReplicationThread.start(
                membership.self(),
                new NoFlows(),
                new NoShadows(),
                Cluster.DEFAULT.gossip().pushPull());
        membership.replicateFlows(flows);
        facts.start(membership, engine, LocalChecks.NONE);
    }

    /** Starts draining a target, to create a state change that must reach all peers. */
    void drain() {
        engine.submit(new Event.StartDrain(Optional.empty(), MemoryDataplane.FIRST, Optional.empty()))
                .join();
    }

    boolean isInSync(int peers) {
        return facts.isReady()
                && facts.unsynchronizedPeers().isEmpty()
                && facts.facts().size() == 1
                && flows.status().peers().size() == peers
                && flows.status().inSync();
    }

    @Override
    public void close() {
        facts.close();
        flows.close();
        engine.close();
    }

    private static final class NoShadows implements Shadows {
        @Override
        public Result put(NodeId owner, List<FlowRecord> flows) {
            return new Result(0, List.of(), flows, List.of());
        }

        @Override
        public void remove(NodeId owner, List<FlowRecord> flows) {}

        @Override
        public void handOver(NodeId from, NodeId to, List<FlowRecord> flows) {}

        @Override
        public long removeIf(NodeId owner, Predicate<FlowRecord> gone) {
            return 0;
        }

        @Override
        public long claim(NodeId owner, Predicate<FlowRecord> mine) {
            return 0;
        }

        @Override
        public long forget(NodeId owner) {
            return 0;
        }

        @Override
        public Set<NodeId> owners() {
            return Set.of();
        }

        @Override
        public OptionalLong table(NodeId owner) {
            return OptionalLong.empty();
        }

        @Override
        public void noteTable(NodeId owner, long table) {}

        @Override
        public long count(NodeId owner) {
            return 0;
        }

        @Override
        public long size() {
            return 0;
        }

        @Override
        public long capacity() {
            return 1_000;
        }
    }
}
