// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.CloseFlags;
import io.weir.flow.FlowRecord;
import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A peer that deletes a connection reports the deletion and probes the target at the same time. So one CPU can take the
 * replica over for the target's answer, while another CPU deletes the replica.
 */
@KernelTest
class DeletionRaceTest extends PacketNamespaceTest {

    private static final int ROUNDS = 100;
    private static final int PORTS = 40;

    /** The random delay of each step. A deletion takes a few microseconds. */
    private static final int MAX_DELAY_NANOS = 10_000;

    /** After this time in a round, a thread stops waiting for the other one, which may have no CPU. */
    private static final Duration LOCKSTEP_TIMEOUT = Duration.ofMillis(10);

    private final long seed = Seed.pick();

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_connection_is_reset_if_its_deletion_races_with_a_takeover(Family family) {
        System.out.println("deletion race: seed " + seed);
        withDataPath(Row.DEFAULT_CAPACITY, path -> {
            try (ExecutorService executor = Executors.newSingleThreadExecutor()) {
                path.install(Setup.defaults());
                path.disableChecksumOffload(true);
                Random random = Seed.random(seed);
                for (int round = 0; round < ROUNDS; round++) {
                    path.clearFlows();
                    race(path, family, random, executor);
                    assertClientsAreReset(path, family);
                }
            }
        });
    }

    private static void race(DataPath path, Family family, Random random, ExecutorService executor) {
        List<FlowRecord> flows =
                clientPorts().mapToObj(port -> flow(family, port)).toList();
        List<byte[]> replies = clientPorts()
                .mapToObj(port -> ack(family, Role.TARGET, Role.TARGET.port(), Role.CLIENT, port))
                .toList();
        CloseFlags deleted = new CloseFlags(CloseFlags.DELETED);
        path.replicas().put(PeerFlows.PEER, flows);

        AtomicInteger barrier = new AtomicInteger();
        Random senderRandom = Seed.random(random.nextLong());
        CompletableFuture<?> sender = CompletableFuture.runAsync(
                () -> inLockstep(
                        barrier, senderRandom, i -> path.runProgram(Hook.XDP, Side.SERVERS, replies.get(i), 0)),
                executor);
        inLockstep(
                barrier,
                random,
                i -> path.replicas().remove(PeerFlows.PEER, List.of(flows.get(i).withCloseFlags(deleted))));
        sender.join();
    }

    private static void inLockstep(AtomicInteger barrier, Random random, IntConsumer step) {
        long deadline = System.nanoTime() + LOCKSTEP_TIMEOUT.toNanos();
        for (int i = 0; i < PORTS; i++) {
            barrier.incrementAndGet();
            while (barrier.get() < 2 * (i + 1) && System.nanoTime() - deadline < 0) {
                Thread.onSpinWait();
            }
            long startAt = System.nanoTime() + random.nextInt(MAX_DELAY_NANOS);
            while (System.nanoTime() - startAt < 0) {
                Thread.onSpinWait();
            }
            step.accept(i);
        }
    }

    private static void assertClientsAreReset(DataPath path, Family family) {
        clientPorts().forEach(port -> {
            byte[] request = ack(family, Role.CLIENT, port, Role.VIP, Role.VIP.port());
            byte[] answer = path.process(Hook.XDP, Side.CLIENTS, request, 0).frame();
            assertThat(Dissector.describe(answer))
                    .contains("tcp %d > %d flags %d".formatted(Role.VIP.port(), port, RST));
        });
    }

    private static IntStream clientPorts() {
        return IntStream.range(20_000, 20_000 + PORTS);
    }

    private static FlowRecord flow(Family family, int port) {
        Role target = Role.TARGET;
        return PeerFlows.withAge(
                PeerFlows.flow(
                        family, Role.CLIENT, port, Role.VIP, target.address(family), target.port(), Transport.TCP),
                Duration.ZERO);
    }

    private static byte[] ack(Family family, Role from, int fromPort, Role to, int toPort) {
        return Packet.between(
                        family, from, to, new Transport.Tcp(fromPort, toPort, ACK, 1, 1, new byte[0], new byte[0]))
                .frame();
    }
}
