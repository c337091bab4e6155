package io.weir.packet;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.testing.KernelTest;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests a race in which two CPUs process copies of the same SYN-ACK and ACK. The code at risk is the XDP fast path,
 * which reads flow records without a lock. So one CPU always runs the XDP program, and the other runs either XDP or TC.
 */
@KernelTest
class HandshakeRaceTest extends SurroundedTest {

    private static final int ROUNDS = 400;

    /**
     * The number of flows, each with its own client port. The test's flow table has a single bucket. All flows must fit
     * in it as IPv6 records, with room to spare for one duplicate that the racing threads may create.
     */
    private static final int PORTS = 7;

    private static final Duration TIMEOUT = Duration.ofMillis(1);

    private final long seed = Seed.pick();

    /** A frame to send. If {@code together} is true, the threads wait for each other before they send it. */
    private record Arrival(Side side, byte[] frame, boolean together) {}

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_handshake_with_duplicated_packets_establishes_one_flow_and_is_counted_once(Family family) {
        System.out.println("handshake race: seed " + seed);
        withDataPath(Row.ROOMY, path -> {
            try (ExecutorService second = Executors.newSingleThreadExecutor()) {
                path.install(Setup.usual().withBuckets(1));
                Random random = Seed.random(seed);
                for (int round = 0; round < ROUNDS; round++) {
                    path.forgetFlowsAlone();
                    race(path, family, random, second);
                    assertThat(path.tables().count(Tables.State.ESTABLISHED)).isEqualTo(PORTS);
                    assertThat(path.tables().flowCount()).isEqualTo(PORTS);
                }
                long all = (long) ROUNDS * PORTS;
                assertThat(path.counters().targets().get(Setup.index(Role.TARGET, family)))
                        .containsEntry(Count.SYNS, all)
                        .containsEntry(Count.HANDSHAKES, all)
                        .containsEntry(Count.CONNECTIONS, all)
                        .containsEntry(Count.ACTIVE, all);
            }
        });
    }

    private static void race(DataPath path, Family family, Random random, ExecutorService second) throws Exception {
        List<Arrival> arrivals = new ArrayList<>();
        int first = 20_000 + random.nextInt(20_000);
        for (int port = first; port < first + PORTS; port++) {
            byte[] syn = request(family, port, SYN);
            path.hand(Hook.XDP, Side.CLIENTS, syn, 0);
            arrivals.add(new Arrival(Side.SERVERS, synAck(family, port), true));
            arrivals.add(new Arrival(Side.CLIENTS, request(family, port, ACK), random.nextBoolean()));
        }
        AtomicInteger ready = new AtomicInteger();
        Hook hook = random.nextBoolean() ? Hook.XDP : Hook.INGRESS;
        Future<?> other = second.submit(() -> send(path, hook, arrivals, ready));
        send(path, Hook.XDP, arrivals, ready);
        other.get();
    }

    /** Sends the frames in lockstep with the other thread. Stops waiting for that thread after TIMEOUT. */
    private static void send(DataPath path, Hook hook, List<Arrival> arrivals, AtomicInteger ready) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        for (int i = 0; i < arrivals.size(); i++) {
            Arrival arrival = arrivals.get(i);
            ready.incrementAndGet();
            while (arrival.together() && ready.get() < 2 * (i + 1) && System.nanoTime() - deadline < 0) {
                Thread.onSpinWait();
            }
            path.hand(hook, arrival.side(), arrival.frame(), 0);
        }
    }

    private static byte[] request(Family family, int port, int flags) {
        Transport.Tcp segment = new Transport.Tcp(
                port, Role.VIP.port(), flags, Story.CLIENT_ISN, Story.TARGET_ISN + 1, new byte[0], new byte[20]);
        return Packet.between(family, Role.CLIENT, Role.VIP, segment).frame();
    }

    private static byte[] synAck(Family family, int port) {
        Transport.Tcp segment = new Transport.Tcp(
                Role.TARGET.port(), port, SYN | ACK, Story.TARGET_ISN, Story.CLIENT_ISN + 1, new byte[0], new byte[20]);
        return Packet.between(family, Role.TARGET, Role.CLIENT, segment).frame();
    }
}
