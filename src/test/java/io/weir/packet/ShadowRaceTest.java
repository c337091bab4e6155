package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.flows.ShadowTable;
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
 * Tests concurrent changes to flows that were replicated from a peer. Two threads send packets, which turn the replicas
 * into local flows. Meanwhile, a third thread adds, removes and takes over the same replicas from user space.
 */
@KernelTest
class ShadowRaceTest extends SurroundedTest {

    private static final int ROUNDS = 2_000;
    private static final int PORTS = 40;

    private final long seed = Seed.pick();

    @ParameterizedTest
    @EnumSource(Family.class)
    void flows_and_their_counts_stay_correct_while_packets_race_with_replication(Family family) {
        System.out.println("replica race: seed " + seed);
        withDataPath(Row.ROOMY, path -> {
            path.install(Setup.usual());
            AtomicBoolean told = new AtomicBoolean();
            CompletableFuture<?> packets = CompletableFuture.allOf(
                    CompletableFuture.runAsync(() -> send(path, family, true, told), ShadowRaceTest::start),
                    CompletableFuture.runAsync(() -> send(path, family, false, told), ShadowRaceTest::start));
            try {
                tell(path.shadows(), family, Seed.random(seed));
            } finally {
                told.set(true);
            }
            packets.join();
            assertCounted(path, family);
        });
    }

    /** Starts a thread, which inherits the network namespace. */
    private static void start(Runnable work) {
        Thread.ofPlatform().start(work);
    }

    /**
     * Sends TCP segments on all flows in a loop, as the client or as the target.
     *
     * @param told set to true when replication has finished; this ends the loop
     */
    private static void send(DataPath path, Family family, boolean byClient, AtomicBoolean told) {
        List<byte[]> frames = new ArrayList<>();
        for (int port = 1; port <= PORTS; port++) {
            Role target = port % 2 == 0 ? Role.TARGET : Role.OTHER_TARGET;
            Role from = byClient ? Role.CLIENT : target;
            Role to = byClient ? Role.VIP : Role.CLIENT;
            Transport.Tcp segment = new Transport.Tcp(
                    byClient ? port : target.port(),
                    byClient ? Role.VIP.port() : port,
                    Transport.ACK,
                    1,
                    1,
                    new byte[0],
                    new byte[0]);
            frames.add(Packet.between(family, from, to, segment).frame());
        }
        while (!told.get()) {
            frames.forEach(frame -> path.hand(Hook.XDP, byClient ? Side.CLIENTS : Side.SERVERS, frame, 0));
        }
    }

    /**
     * Randomly adds, removes and takes over replicas of peers' flows. The replicas get random targets, so some conflict
     * with older local flows and replace them.
     */
    private static void tell(ShadowTable shadows, Family family, Random random) {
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
                flows.add(PeerFlows.aged(flow, Duration.ZERO));
            }
            switch (random.nextInt(8)) {
                case 0 -> shadows.remove(PeerFlows.PEER, flows);
                case 1 ->
                    shadows.claim(PeerFlows.OTHER_PEER, flow -> flow.client().port() % 4 == 0);
                case 2 -> shadows.put(PeerFlows.OTHER_PEER, flows);
                default -> shadows.put(PeerFlows.PEER, flows);
            }
        }
    }

    private static void assertCounted(DataPath path, Family family) {
        Tables tables = path.tables().read();
        assertState(path, tables);
        Map<Integer, Map<Count, Long>> targets = path.counters().targets();
        assertThat(path.tables().flowCount())
                .isEqualTo(
                        path.tables().count(State.ESTABLISHED) + path.tables().count(State.REPLACED));
        for (Role target : List.of(Role.TARGET, Role.OTHER_TARGET)) {
            int index = Setup.index(target, family);
            long established = tables.flows().values().stream()
                    .filter(flow -> !flow.reply() && flow.state() == State.ESTABLISHED && flow.target() == index)
                    .count();
            assertThat(targets.getOrDefault(index, Map.of()).getOrDefault(Count.ACTIVE, 0L))
                    .as("active at " + target)
                    .isEqualTo(established);
            assertThat(path.active(Setup.PROXY, index)).isEqualTo(established);
        }
        Set<Tables.Key> wanted = new HashSet<>();
        tables.flows().forEach((key, flow) -> {
            if (!flow.reply() && flow.state() == State.ESTABLISHED) {
                wanted.add(new Tables.Key(flow.address(), flow.port(), key.source(), key.sourcePort(), key.protocol()));
            }
        });
        Set<Tables.Key> replies = new HashSet<>();
        tables.flows().forEach((key, flow) -> {
            if (flow.reply()) {
                replies.add(key);
            }
        });
        assertThat(replies).as("replies of established flows").isEqualTo(wanted);
    }

    private static void assertState(DataPath path, Tables tables) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment state = FlowCommandAbi.ShadowState.LAYOUT.allocate(arena);
            path.objects().map(MapShape.SHADOW_STATE).lookup(Installation.number(0, arena), state);
            assertThat(FlowCommandAbi.ShadowState.ALL.get(state))
                    .isEqualTo(tables.shadows().size());
        }
        ShadowTable shadows = path.shadows();
        for (NodeId owner : List.of(PeerFlows.PEER, PeerFlows.OTHER_PEER)) {
            AtomicLong found = new AtomicLong();
            shadows.removeIf(owner, flow -> found.incrementAndGet() < 0);
            assertThat(shadows.count(owner)).as("flows of " + owner).isEqualTo(found.get());
        }
        assertThat(shadows.count(PeerFlows.PEER) + shadows.count(PeerFlows.OTHER_PEER))
                .isEqualTo(shadows.size());
    }
}
