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
 * XDP reads flow records without locking. To expose races, this test sends duplicate handshake packets from two
 * threads.
 */
@KernelTest
class HandshakeRaceTest extends PacketNamespaceTest {

    private static final int ROUNDS = 400;

    /** The number of client ports. Small enough that all flows fit in one hash bucket. */
    private static final int PORTS = 7;

    private static final Duration TIMEOUT = Duration.ofMillis(1);

    private final long seed = Seed.pick();

    /** A frame to send. If {@code inLockstep} is true, the threads wait for each other before they send it. */
    private record InputFrame(Side side, byte[] frame, boolean inLockstep) {}

    @ParameterizedTest
    @EnumSource(Family.class)
    void duplicate_handshake_packets_establish_one_flow_and_are_counted_once(Family family) {
        System.out.println("handshake race: seed " + seed);
        withDataPath(Row.DEFAULT_CAPACITY, path -> {
            try (ExecutorService executor = Executors.newSingleThreadExecutor()) {
                path.install(Setup.defaults().withBuckets(1));
                Random random = Seed.random(seed);
                for (int round = 0; round < ROUNDS; round++) {
                    path.clearFlows();
                    race(path, family, random, executor);
                    assertThat(path.tables().count(Tables.State.ESTABLISHED)).isEqualTo(PORTS);
                    assertThat(path.tables().flowCount()).isEqualTo(PORTS);
                }
                long total = (long) ROUNDS * PORTS;
                assertThat(path.counters().targets().get(Setup.index(Role.TARGET, family)))
                        .containsEntry(Count.SYNS, total)
                        .containsEntry(Count.HANDSHAKES, total)
                        .containsEntry(Count.CONNECTIONS, total)
                        .containsEntry(Count.ACTIVE, total);
            }
        });
    }

    private static void race(DataPath path, Family family, Random random, ExecutorService executor) throws Exception {
        List<InputFrame> inputs = new ArrayList<>();
        int firstPort = 20_000 + random.nextInt(20_000);
        for (int port = firstPort; port < firstPort + PORTS; port++) {
            byte[] syn = request(family, port, SYN);
            path.runProgram(Hook.XDP, Side.CLIENTS, syn, 0);
            inputs.add(new InputFrame(Side.SERVERS, synAck(family, port), true));
            inputs.add(new InputFrame(Side.CLIENTS, request(family, port, ACK), random.nextBoolean()));
        }
        AtomicInteger barrier = new AtomicInteger();
        Hook hook = random.nextBoolean() ? Hook.XDP : Hook.INGRESS;
        Future<?> otherSender = executor.submit(() -> send(path, hook, inputs, barrier));
        send(path, Hook.XDP, inputs, barrier);
        otherSender.get();
    }

    /** Sends the frames in lockstep with the other thread. Stops waiting for that thread after TIMEOUT. */
    private static void send(DataPath path, Hook hook, List<InputFrame> inputs, AtomicInteger barrier) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        for (int i = 0; i < inputs.size(); i++) {
            InputFrame input = inputs.get(i);
            barrier.incrementAndGet();
            while (input.inLockstep() && barrier.get() < 2 * (i + 1) && System.nanoTime() - deadline < 0) {
                Thread.onSpinWait();
            }
            path.runProgram(hook, input.side(), input.frame(), 0);
        }
    }

    private static byte[] request(Family family, int port, int flags) {
        Transport.Tcp segment = new Transport.Tcp(
                port,
                Role.VIP.port(),
                flags,
                PacketScript.CLIENT_ISN,
                PacketScript.TARGET_ISN + 1,
                new byte[0],
                new byte[20]);
        return Packet.between(family, Role.CLIENT, Role.VIP, segment).frame();
    }

    private static byte[] synAck(Family family, int port) {
        Transport.Tcp segment = new Transport.Tcp(
                Role.TARGET.port(),
                port,
                SYN | ACK,
                PacketScript.TARGET_ISN,
                PacketScript.CLIENT_ISN + 1,
                new byte[0],
                new byte[20]);
        return Packet.between(family, Role.TARGET, Role.CLIENT, segment).frame();
    }
}
