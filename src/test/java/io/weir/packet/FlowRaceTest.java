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
class FlowRaceTest extends SurroundedTest {

    private static final int PACKETS = 150_000;
    private static final int ROUNDS = Seed.thinned(2000);
    private static final Duration TIMEOUT = Duration.ofMillis(2);

    /** Maps each client to its target. No two clients share a target. */
    private static final Map<Role, Role> TARGETS = Map.of(
            Role.CLIENT, Role.TARGET,
            Role.OTHER_CLIENT, Role.OTHER_TARGET,
            Role.FAR_CLIENT, Role.THIRD_TARGET);

    private final long seed = Seed.pick();

    /** An input frame and the expected output frame. */
    private record Passage(Side side, byte[] frame, byte[] sent) {}

    @ParameterizedTest
    @EnumSource(Family.class)
    void packets_racing_on_two_cpus_are_fully_rewritten_and_go_to_the_right_target(Family family) {
        System.out.println("flow race: seed " + seed);
        withDataPath(Row.ROOMY, path -> {
            path.install(setup(family));
            List<List<Passage>> connections = new ArrayList<>();
            for (int port = 1; port <= ports(family); port++) {
                for (Role client : TARGETS.keySet()) {
                    connections.add(connection(family, client, port));
                }
            }
            AtomicLong sent = new AtomicLong();
            CompletableFuture<?> packets = CompletableFuture.allOf(
                    CompletableFuture.runAsync(() -> send(path, connections, 1, sent), FlowRaceTest::start),
                    CompletableFuture.runAsync(() -> send(path, connections, 2, sent), FlowRaceTest::start));
            path.expireDuring(packets);
            assertThat(sent.get()).isGreaterThan(PACKETS / 20);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void concurrent_handshakes_do_not_evict_each_other_from_a_bucket_with_free_slots(Family family) {
        int each = family == Family.V4 ? 15 : 7;
        assertThat(roundsByHandshakes(family, each, each)).isEqualTo(Map.of(2L * each, ROUNDS));
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_syn_and_its_duplicate_on_another_cpu_create_only_one_half_open_flow(Family family) {
        int each = family == Family.V4 ? 15 : 7;
        assertThat(roundsByHandshakes(family, each, 0)).isEqualTo(Map.of((long) each, ROUNDS));
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void two_cpus_that_establish_the_same_udp_flow_at_once_create_only_one_flow(Family family) {
        Packet request = Packet.between(
                family, Role.CLIENT, Role.VIP, new Transport.Udp(1, Role.VIP.port(), true, new byte[20]));
        List<byte[]> frames = IntStream.rangeClosed(1, 7)
                .mapToObj(
                        port -> request.outOf(Role.CLIENT.address(family), port).frame())
                .toList();
        withDataPath(Row.ROOMY, path -> {
            try (ExecutorService second = Executors.newSingleThreadExecutor()) {
                path.install(Setup.usual().withBuckets(1));
                for (int round = 0; round < ROUNDS; round++) {
                    path.forgetFlowsAlone();
                    for (int port = 1; port <= frames.size(); port++) {
                        Transport.Udp answer = new Transport.Udp(Role.TARGET.port(), port, true, new byte[20]);
                        path.hand(Hook.XDP, Side.CLIENTS, frames.get(port - 1), 0);
                        path.hand(
                                Hook.XDP,
                                Side.SERVERS,
                                Packet.between(family, Role.TARGET, Role.CLIENT, answer)
                                        .frame(),
                                0);
                    }
                    AtomicInteger ready = new AtomicInteger();
                    Future<?> other = second.submit(() -> sendTogether(path, frames, ready));
                    sendTogether(path, frames, ready);
                    other.get();
                    assertThat(path.tables().count(Tables.State.ESTABLISHED)).isEqualTo(frames.size());
                    assertThat(path.tables().count(Tables.State.UDP_NEW)).isZero();
                }
            }
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {FIN | ACK, RST})
    void a_fin_or_rst_is_recorded_even_while_another_cpu_completes_the_handshake(int close) {
        List<byte[]> syns = requests(SYN);
        List<byte[]> acks = requests(ACK);
        List<byte[]> closes = requests(close);
        withDataPath(Row.ROOMY, path -> {
            try (ExecutorService second = Executors.newSingleThreadExecutor()) {
                path.install(Setup.usual().withBuckets(1));
                long confirmed = 0;
                for (int round = 0; round < ROUNDS; round++) {
                    path.forgetFlowsAlone();
                    for (int port = 1; port <= syns.size(); port++) {
                        Packet synAck =
                                packet(Family.V4, Role.TARGET, Role.TARGET.port(), Role.CLIENT, port, SYN | ACK);
                        path.hand(Hook.XDP, Side.CLIENTS, syns.get(port - 1), 0);
                        path.hand(Hook.XDP, Side.SERVERS, synAck.frame(), 0);
                    }
                    AtomicInteger ready = new AtomicInteger();
                    Future<?> other = second.submit(() -> sendTogether(path, closes, ready));
                    sendTogether(path, acks, ready);
                    other.get();

                    confirmed += path.tables().count(Tables.State.ESTABLISHED);
                    assertThat(path.tables().read().flows().values())
                            .filteredOn(flow -> !flow.reply())
                            .allMatch(
                                    flow -> flow.flags() == (close == RST ? CloseFlags.RESET : CloseFlags.CLIENT_FIN));
                }
                assertThat(confirmed).isPositive();
            }
        });
    }

    /** Returns one segment from each of the client's first 14 ports. */
    private static List<byte[]> requests(int flags) {
        return IntStream.rangeClosed(1, 14)
                .mapToObj(port -> packet(Family.V4, Role.CLIENT, port, Role.VIP, Role.VIP.port(), flags)
                        .frame())
                .toList();
    }

    /**
     * Runs many rounds in which two threads send SYNs into one empty bucket of the flow table.
     *
     * @param apart the offset between the two threads' client ports; with 0, both send the same SYNs
     * @return a histogram of the number of half-open flows after each round
     */
    private static Map<Long, Integer> roundsByHandshakes(Family family, int each, int apart) {
        Map<Long, Integer> rounds = new TreeMap<>();
        withDataPath(Row.ROOMY, path -> {
            try (ExecutorService second = Executors.newSingleThreadExecutor()) {
                path.install(Setup.usual().withBuckets(1));
                for (int round = 0; round < ROUNDS; round++) {
                    path.tables().clearFlows();
                    AtomicInteger ready = new AtomicInteger();
                    int port = 1 + round * 2 * each;
                    Future<?> other = second.submit(() -> begin(path, family, port + apart, each, ready));
                    begin(path, family, port, each, ready);
                    other.get();
                    rounds.merge(path.tables().count(Tables.State.SYN_SENT), 1, Integer::sum);
                }
                assertThat(path.counters().reasons()).doesNotContainKey(Reason.HALF_OPEN_EVICTED);
            }
        });
        return rounds;
    }

    /** Sends one SYN from each of {@code ports} consecutive client ports, starting at {@code port}. */
    private static void begin(DataPath path, Family family, int port, int ports, AtomicInteger ready) {
        List<byte[]> syns = IntStream.range(port, port + ports)
                .mapToObj(from -> packet(family, Role.CLIENT, from, Role.VIP, Role.VIP.port(), SYN)
                        .frame())
                .toList();
        sendTogether(path, syns, ready);
    }

    /** Sends the frames in lockstep with a second thread, to provoke races between two CPUs. */
    private static void sendTogether(DataPath path, List<byte[]> frames, AtomicInteger ready) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        for (int i = 0; i < frames.size(); i++) {
            ready.incrementAndGet();
            while (ready.get() < 2 * (i + 1) && System.nanoTime() - deadline < 0) {
                Thread.onSpinWait();
            }
            path.hand(Hook.XDP, Side.CLIENTS, frames.get(i), 0);
        }
    }

    /** Starts a thread, which inherits the network namespace. */
    private static void start(Runnable work) {
        Thread.ofPlatform().start(work);
    }

    /** The number of source ports that each client must use to keep all buckets of the flow table full. */
    private static int ports(Family family) {
        return 32 * (family == Family.V4 ? 30 : 15) / TARGETS.size();
    }

    private static Setup setup(Family family) {
        Setup setup = Setup.usual().withBuckets(1);
        int group = Setup.OTHER_GROUP;
        for (Map.Entry<Role, Role> client : TARGETS.entrySet()) {
            group++;
            setup = setup.sending(group, client.getValue())
                    .with(new Setup.SourceRoute(
                            Setup.PROXY, client.getKey().address(family), family.bits(), group, false));
        }
        return setup;
    }

    /** Builds the packets of one TCP connection. Each packet is paired with the frame that Weir should forward. */
    private static List<Passage> connection(Family family, Role client, int port) {
        Role target = TARGETS.get(client);
        List<Passage> passages = new ArrayList<>();
        for (int flags : new int[] {SYN, ACK, ACK, ACK}) {
            Packet packet = packet(family, client, port, Role.VIP, Role.VIP.port(), flags);
            passages.add(new Passage(
                    Side.CLIENTS,
                    packet.frame(),
                    packet.toward(target).routed(Side.SERVERS, target).frame()));
        }
        for (int flags : new int[] {SYN | ACK, ACK, ACK, RST}) {
            Packet packet = packet(family, target, target.port(), client, port, flags);
            passages.add(new Passage(
                    Side.SERVERS,
                    packet.frame(),
                    packet.outOf(Role.VIP).routed(Side.CLIENTS, client).frame()));
        }
        return passages;
    }

    private static Packet packet(Family family, Role from, int fromPort, Role to, int toPort, int flags) {
        boolean byTarget = from.isTarget();
        Transport.Tcp segment = new Transport.Tcp(
                fromPort,
                toPort,
                flags,
                byTarget ? Story.TARGET_ISN : Story.CLIENT_ISN,
                byTarget ? Story.CLIENT_ISN + 1 : Story.TARGET_ISN + 1,
                new byte[0],
                new byte[20]);
        return Packet.between(family, from, to, segment);
    }

    /** Repeatedly picks a random connection and sends eight of its packets. Checks every forwarded packet. */
    private void send(DataPath path, List<List<Passage>> connections, int number, AtomicLong sent) {
        Random random = Seed.random(seed + number);
        for (int i = 0; i < PACKETS; i += 8) {
            List<Passage> passages = connections.get(random.nextInt(connections.size()));
            for (int step = 0; step < 8; step++) {
                // Send the SYN, SYN-ACK and ACK first, and then random packets of the connection.
                int which = step == 0 ? 0 : step == 1 ? 4 : step == 2 ? 1 : random.nextInt(passages.size());
                Passage passage = passages.get(which);
                DataPath.Passage result = path.pass(Hook.XDP, passage.side, passage.frame, 0);
                if (result.verdict() != Hook.Verdict.SENT) {
                    continue; // the packet's connection has ended
                }
                sent.incrementAndGet();
                if (!Arrays.equals(result.frame(), passage.sent)) {
                    assertThat(Dissector.text(result.frame())).isEqualTo(Dissector.text(passage.sent));
                    assertThat(result.frame()).isEqualTo(passage.sent);
                }
            }
        }
    }
}
