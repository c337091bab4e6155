package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.flows.KernelReplicaTable;
import io.weir.flow.FlowRecord;
import io.weir.model.IpAddress.Family;
import io.weir.model.NodeId;
import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.testing.KernelTest;
import io.weir.testing.Seed;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Two threads send packets while a third applies peer updates to the same flows. The flow table must stay consistent.
 */
@KernelTest
class ReplicaRaceTest extends PacketNamespaceTest {

    private static final int ROUNDS = 2_000;
    private static final int PORTS = 40;

    private final long seed = Seed.pick();

    @ParameterizedTest
    @EnumSource(Family.class)
    void flows_and_their_counts_stay_correct_while_packets_race_with_replication(Family family) {
        System.out.println("replica race: seed " + seed);
        withDataPath(Row.DEFAULT_CAPACITY, path -> {
            path.install(Setup.defaults());
            AtomicBoolean done = new AtomicBoolean();
            CompletableFuture<?> senders = CompletableFuture.allOf(
                    CompletableFuture.runAsync(() -> send(path, family, true, done), ReplicaRaceTest::startThread),
                    CompletableFuture.runAsync(() -> send(path, family, false, done), ReplicaRaceTest::startThread));
            try {
                replicate(path.replicas(), family, Seed.random(seed));
            } finally {
                done.set(true);
            }
            senders.join();
            assertFlowCounts(path, family);
        });
    }

    /** Starts a thread, which inherits the network namespace. */
    private static void startThread(Runnable work) {
        Thread.ofPlatform().start(work);
    }

    /**
     * Sends TCP segments on all flows in a loop, as the client or as the target.
     *
     * @param done set to true when replication has finished; this ends the loop
     */
    private static void send(DataPath path, Family family, boolean fromClient, AtomicBoolean done) {
        List<byte[]> frames = new ArrayList<>();
        for (int port = 1; port <= PORTS; port++) {
            Role target = port % 2 == 0 ? Role.TARGET : Role.OTHER_TARGET;
            Role from = fromClient ? Role.CLIENT : target;
            Role to = fromClient ? Role.VIP : Role.CLIENT;
            Transport.Tcp segment = new Transport.Tcp(
                    fromClient ? port : target.port(),
                    fromClient ? Role.VIP.port() : port,
                    Transport.ACK,
                    1,
                    1,
                    new byte[0],
                    new byte[0]);
            frames.add(Packet.between(family, from, to, segment).frame());
        }
        while (!done.get()) {
            frames.forEach(frame -> path.runProgram(Hook.XDP, fromClient ? Side.CLIENTS : Side.SERVERS, frame, 0));
        }
    }

    /** Simulates peers that open, close and hand over connections at random. */
    private static void replicate(KernelReplicaTable replicas, Family family, Random random) {
        for (int round = 0; round < ROUNDS; round++) {
            List<FlowRecord> flows = new ArrayList<>();
            for (int i = 0; i < 8; i++) {
                Role target = random.nextBoolean() ? Role.TARGET : Role.OTHER_TARGET;
                FlowRecord flow = PeerFlows.flow(
                        family,
                        Role.CLIENT,
                        1 + random.nextInt(PORTS),
                        Role.VIP,
                        target.address(family),
                        target.port(),
                        Transport.TCP);
                flows.add(PeerFlows.withAge(flow, Duration.ZERO));
            }
            switch (random.nextInt(8)) {
                case 0 -> replicas.remove(PeerFlows.PEER, flows);
                case 1 ->
                    replicas.claim(PeerFlows.OTHER_PEER, flow -> flow.client().port() % 4 == 0);
                case 2 -> replicas.put(PeerFlows.OTHER_PEER, flows);
                default -> replicas.put(PeerFlows.PEER, flows);
            }
        }
    }

    private static void assertFlowCounts(DataPath path, Family family) {
        Tables tables = path.tables().read();
        assertReplicaCounts(path, tables);
        Map<Integer, Map<Count, Long>> targets = path.counters().targets();
        assertThat(path.tables().flowCount())
                .isEqualTo(
                        path.tables().count(State.ESTABLISHED) + path.tables().count(State.REPLACED));
        for (Role target : List.of(Role.TARGET, Role.OTHER_TARGET)) {
            int index = Setup.index(target, family);
            long established = tables.flows().values().stream()
                    .filter(flow -> !flow.isReply() && flow.state() == State.ESTABLISHED && flow.target() == index)
                    .count();
            assertThat(targets.getOrDefault(index, Map.of()).getOrDefault(Count.ACTIVE, 0L))
                    .as("active at " + target)
                    .isEqualTo(established);
            assertThat(path.activeFlows(Setup.PROXY, index)).isEqualTo(established);
        }
        Set<Tables.Key> expected = new HashSet<>();
        tables.flows().forEach((key, flow) -> {
            if (!flow.isReply() && flow.state() == State.ESTABLISHED) {
                expected.add(
                        new Tables.Key(flow.address(), flow.port(), key.source(), key.sourcePort(), key.protocol()));
            }
        });
        Set<Tables.Key> replies = new HashSet<>();
        tables.flows().forEach((key, flow) -> {
            if (flow.isReply()) {
                replies.add(key);
            }
        });
        assertThat(replies).as("replies of established flows").isEqualTo(expected);
    }

    private static void assertReplicaCounts(DataPath path, Tables tables) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment state = FlowCommandAbi.ShadowState.LAYOUT.allocate(arena);
            path.objects().map(MapShape.SHADOW_STATE).lookup(SetupWriter.intSegment(0, arena), state);
            assertThat(FlowCommandAbi.ShadowState.ALL.get(state))
                    .isEqualTo(tables.replicas().size());
        }
        KernelReplicaTable replicas = path.replicas();
        for (NodeId owner : List.of(PeerFlows.PEER, PeerFlows.OTHER_PEER)) {
            AtomicLong found = new AtomicLong();
            replicas.removeIf(owner, flow -> found.incrementAndGet() < 0);
            assertThat(replicas.count(owner)).as("flows of " + owner).isEqualTo(found.get());
        }
        assertThat(replicas.count(PeerFlows.PEER) + replicas.count(PeerFlows.OTHER_PEER))
                .isEqualTo(replicas.size());
    }
}
