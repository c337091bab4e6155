package io.weir.packet;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.CloseFlags;
import io.weir.model.IpAddress.Family;
import io.weir.stats.Reason;
import io.weir.testing.KernelTest;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests two CPUs that handle packets of the same connections, with a flow table of only sixteen buckets. Connections
 * start and end constantly, so one CPU reuses flow records while the other reads them. No packet may go to a wrong
 * target or be partly rewritten.
 */
@KernelTest
class FlowRaceTest extends PacketNamespaceTest {

    private static final int PACKETS = 150_000;
    private static final int ROUNDS = Seed.scaledCount(2000);
    private static final Duration TIMEOUT = Duration.ofMillis(2);

    /** Maps each client to its target. No two clients share a target. */
    private static final Map<Role, Role> TARGETS = Map.of(
            Role.CLIENT, Role.TARGET,
            Role.OTHER_CLIENT, Role.OTHER_TARGET,
            Role.FAR_CLIENT, Role.THIRD_TARGET);

    private final long seed = Seed.pick();

    /** An input frame and the expected output frame. */
    private record PacketCase(Side side, byte[] frame, byte[] expected) {}

    @ParameterizedTest
    @EnumSource(Family.class)
    void packets_racing_on_two_cpus_are_fully_rewritten_and_go_to_the_right_target(Family family) {
        System.out.println("flow race: seed " + seed);
        withDataPath(Row.DEFAULT_CAPACITY, path -> {
            path.install(setup(family));
            List<List<PacketCase>> connections = new ArrayList<>();
            for (int port = 1; port <= portsPerClient(family); port++) {
                for (Role client : TARGETS.keySet()) {
                    connections.add(connection(family, client, port));
                }
            }
            AtomicLong sent = new AtomicLong();
            CompletableFuture<?> senders = CompletableFuture.allOf(
                    CompletableFuture.runAsync(() -> send(path, connections, 1, sent), FlowRaceTest::startThread),
                    CompletableFuture.runAsync(() -> send(path, connections, 2, sent), FlowRaceTest::startThread));
            path.expireDuring(senders);
            assertThat(sent.get()).isGreaterThan(PACKETS / 20);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void concurrent_syns_cause_no_evictions_while_the_hash_bucket_has_room(Family family) {
        int synsPerThread = family == Family.V4 ? 15 : 7;
        assertThat(halfOpenHistogram(family, synsPerThread, synsPerThread))
                .isEqualTo(Map.of(2L * synsPerThread, ROUNDS));
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void duplicate_syns_on_two_cpus_create_only_one_flow(Family family) {
        int synsPerThread = family == Family.V4 ? 15 : 7;
        assertThat(halfOpenHistogram(family, synsPerThread, 0)).isEqualTo(Map.of((long) synsPerThread, ROUNDS));
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void duplicate_udp_packets_on_two_cpus_establish_only_one_flow(Family family) {
        Packet request = Packet.between(
                family, Role.CLIENT, Role.VIP, new Transport.Udp(1, Role.VIP.port(), true, new byte[20]));
        List<byte[]> frames = IntStream.rangeClosed(1, 7)
                .mapToObj(port ->
                        request.withSource(Role.CLIENT.address(family), port).frame())
                .toList();
        withDataPath(Row.DEFAULT_CAPACITY, path -> {
            try (ExecutorService executor = Executors.newSingleThreadExecutor()) {
                path.install(Setup.defaults().withBuckets(1));
                for (int round = 0; round < ROUNDS; round++) {
                    path.clearFlows();
                    for (int port = 1; port <= frames.size(); port++) {
                        Transport.Udp reply = new Transport.Udp(Role.TARGET.port(), port, true, new byte[20]);
                        path.runProgram(Hook.XDP, Side.CLIENTS, frames.get(port - 1), 0);
                        path.runProgram(
                                Hook.XDP,
                                Side.SERVERS,
                                Packet.between(family, Role.TARGET, Role.CLIENT, reply)
                                        .frame(),
                                0);
                    }
                    AtomicInteger barrier = new AtomicInteger();
                    Future<?> otherSender = executor.submit(() -> sendInLockstep(path, frames, barrier));
                    sendInLockstep(path, frames, barrier);
                    otherSender.get();
                    assertThat(path.tables().count(Tables.State.ESTABLISHED)).isEqualTo(frames.size());
                    assertThat(path.tables().count(Tables.State.UDP_NEW)).isZero();
                }
            }
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {FIN | ACK, RST})
    void a_fin_or_rst_is_recorded_even_while_another_cpu_completes_the_handshake(int closeFlags) {
        List<byte[]> syns = requests(SYN);
        List<byte[]> acks = requests(ACK);
        List<byte[]> closes = requests(closeFlags);
        withDataPath(Row.DEFAULT_CAPACITY, path -> {
            try (ExecutorService executor = Executors.newSingleThreadExecutor()) {
                path.install(Setup.defaults().withBuckets(1));
                long established = 0;
                for (int round = 0; round < ROUNDS; round++) {
                    path.clearFlows();
                    for (int port = 1; port <= syns.size(); port++) {
                        Packet synAck =
                                packet(Family.V4, Role.TARGET, Role.TARGET.port(), Role.CLIENT, port, SYN | ACK);
                        path.runProgram(Hook.XDP, Side.CLIENTS, syns.get(port - 1), 0);
                        path.runProgram(Hook.XDP, Side.SERVERS, synAck.frame(), 0);
                    }
                    AtomicInteger barrier = new AtomicInteger();
                    Future<?> otherSender = executor.submit(() -> sendInLockstep(path, closes, barrier));
                    sendInLockstep(path, acks, barrier);
                    otherSender.get();

                    established += path.tables().count(Tables.State.ESTABLISHED);
                    assertThat(path.tables().read().flows().values())
                            .filteredOn(flow -> !flow.isReply())
                            .allMatch(flow ->
                                    flow.flags() == (closeFlags == RST ? CloseFlags.RESET : CloseFlags.CLIENT_FIN));
                }
                assertThat(established).isPositive();
            }
        });
    }

    /** Builds 14 TCP segments from the client to the VIP, with source ports 1 to 14. */
    private static List<byte[]> requests(int flags) {
        return IntStream.rangeClosed(1, 14)
                .mapToObj(port -> packet(Family.V4, Role.CLIENT, port, Role.VIP, Role.VIP.port(), flags)
                        .frame())
                .toList();
    }

    /**
     * Sends SYNs from two threads at once, for many rounds. Returns a histogram of the flows created per round.
     *
     * @param portOffset the distance between the two threads' source ports. With 0, both threads send the same SYNs
     */
    private static Map<Long, Integer> halfOpenHistogram(Family family, int synsPerThread, int portOffset) {
        Map<Long, Integer> histogram = new TreeMap<>();
        withDataPath(Row.DEFAULT_CAPACITY, path -> {
            try (ExecutorService executor = Executors.newSingleThreadExecutor()) {
                path.install(Setup.defaults().withBuckets(1));
                for (int round = 0; round < ROUNDS; round++) {
                    path.tables().clearFlows();
                    AtomicInteger barrier = new AtomicInteger();
                    int port = 1 + round * 2 * synsPerThread;
                    Future<?> otherSender =
                            executor.submit(() -> sendSyns(path, family, port + portOffset, synsPerThread, barrier));
                    sendSyns(path, family, port, synsPerThread, barrier);
                    otherSender.get();
                    histogram.merge(path.tables().count(Tables.State.SYN_SENT), 1, Integer::sum);
                }
                assertThat(path.counters().reasons()).doesNotContainKey(Reason.HALF_OPEN_EVICTED);
            }
        });
        return histogram;
    }

    /** Sends one SYN from each of {@code ports} consecutive client ports, starting at {@code port}. */
    private static void sendSyns(DataPath path, Family family, int port, int ports, AtomicInteger barrier) {
        List<byte[]> syns = IntStream.range(port, port + ports)
                .mapToObj(sourcePort -> packet(family, Role.CLIENT, sourcePort, Role.VIP, Role.VIP.port(), SYN)
                        .frame())
                .toList();
        sendInLockstep(path, syns, barrier);
    }

    /** Sends the frames in lockstep with a second thread, to provoke races between two CPUs. */
    private static void sendInLockstep(DataPath path, List<byte[]> frames, AtomicInteger barrier) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        for (int i = 0; i < frames.size(); i++) {
            barrier.incrementAndGet();
            while (barrier.get() < 2 * (i + 1) && System.nanoTime() - deadline < 0) {
                Thread.onSpinWait();
            }
            path.runProgram(Hook.XDP, Side.CLIENTS, frames.get(i), 0);
        }
    }

    /** Starts a thread, which inherits the network namespace. */
    private static void startThread(Runnable task) {
        Thread.ofPlatform().start(task);
    }

    /** The number of source ports that each client must use to keep all buckets of the flow table full. */
    private static int portsPerClient(Family family) {
        return 32 * (family == Family.V4 ? 30 : 15) / TARGETS.size();
    }

    private static Setup setup(Family family) {
        Setup setup = Setup.defaults().withBuckets(1);
        int group = Setup.OTHER_GROUP;
        for (Map.Entry<Role, Role> client : TARGETS.entrySet()) {
            group++;
            setup = setup.withTargets(group, client.getValue())
                    .with(new Setup.SourceRoute(
                            Setup.PROXY, client.getKey().address(family), family.bits(), group, false));
        }
        return setup;
    }

    /** Builds the packets of one TCP connection. Each packet is paired with the frame that Weir should forward. */
    private static List<PacketCase> connection(Family family, Role client, int port) {
        Role target = TARGETS.get(client);
        List<PacketCase> cases = new ArrayList<>();
        for (int flags : new int[] {SYN, ACK, ACK, ACK}) {
            Packet packet = packet(family, client, port, Role.VIP, Role.VIP.port(), flags);
            cases.add(new PacketCase(
                    Side.CLIENTS,
                    packet.frame(),
                    packet.withDestination(target).routed(Side.SERVERS, target).frame()));
        }
        for (int flags : new int[] {SYN | ACK, ACK, ACK, RST}) {
            Packet packet = packet(family, target, target.port(), client, port, flags);
            cases.add(new PacketCase(
                    Side.SERVERS,
                    packet.frame(),
                    packet.withSource(Role.VIP).routed(Side.CLIENTS, client).frame()));
        }
        return cases;
    }

    private static Packet packet(Family family, Role from, int fromPort, Role to, int toPort, int flags) {
        boolean isFromTarget = from.isTarget();
        Transport.Tcp segment = new Transport.Tcp(
                fromPort,
                toPort,
                flags,
                isFromTarget ? PacketScript.TARGET_ISN : PacketScript.CLIENT_ISN,
                isFromTarget ? PacketScript.CLIENT_ISN + 1 : PacketScript.TARGET_ISN + 1,
                new byte[0],
                new byte[20]);
        return Packet.between(family, from, to, segment);
    }

    /** Repeatedly picks a random connection and sends eight of its packets. Checks every forwarded packet. */
    private void send(DataPath path, List<List<PacketCase>> connections, int threadNumber, AtomicLong sent) {
        Random random = Seed.random(seed + threadNumber);
        for (int i = 0; i < PACKETS; i += 8) {
            List<PacketCase> cases = connections.get(random.nextInt(connections.size()));
            for (int step = 0; step < 8; step++) {
                // Send the handshake (indices 0, 4 and 1), then random packets.
                int index = step == 0 ? 0 : step == 1 ? 4 : step == 2 ? 1 : random.nextInt(cases.size());
                PacketCase packetCase = cases.get(index);
                DataPath.Result result = path.process(Hook.XDP, packetCase.side, packetCase.frame, 0);
                if (result.verdict() != Hook.Verdict.SENT) {
                    continue; // the packet's connection has ended
                }
                sent.incrementAndGet();
                if (!Arrays.equals(result.frame(), packetCase.expected)) {
                    assertThat(Dissector.describe(result.frame())).isEqualTo(Dissector.describe(packetCase.expected));
                    assertThat(result.frame()).isEqualTo(packetCase.expected);
                }
            }
        }
    }
}
