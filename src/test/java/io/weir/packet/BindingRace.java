package io.weir.packet;

import static io.weir.stats.Reason.HELLO_DROPPED;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.SniTables.Outcome;
import io.weir.packet.Transport.Tcp;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/**
 * Looks for race conditions in SNI routing. One thread sends the clients' data, and another sends the targets' replies.
 * Both threads work on the same connection at the same time.
 */
final class BindingRace {

    private static final int CONNECTIONS = 200;
    private static final int FIRST_PORT = 20_000;

    /**
     * The number of races per connection. In round 1, client data races with the target's SYN-ACK. In round 2, client
     * data races with the target's ACK of the ClientHello.
     */
    private static final int ROUNDS = 2;

    private static final int SEGMENTS = 4;
    private static final int MAX_SPINS = 5000; // bounds the spin-wait, because the other thread may not be running

    private final DataPath path;
    private final List<SimulatedConnection> connections = new ArrayList<>();

    BindingRace(DataPath path) {
        this.path = path;
    }

    void run(Random random) {
        byte[] hello = ClientHello.of(SniFixture.NAME);
        byte[] stream = ClientHello.join(hello, ClientHello.randomBytes(ROUNDS * SEGMENTS));
        Counters before = path.counters();
        for (int i = 0; i < CONNECTIONS; i++) {
            SimulatedConnection connection = new SimulatedConnection(path, random, FIRST_PORT + i, stream);
            int acknowledged = i % 2 * 50;
            connection.deliverAll();
            connection.send(0, acknowledged);
            connection.send(acknowledged, hello.length);
            connection.deliverAll(
                    SimulatedConnection.Leg.FROM_CLIENT,
                    SimulatedConnection.Leg.TO_CLIENT,
                    SimulatedConnection.Leg.TO_TARGET);
            connections.add(connection);
        }
        for (int from = hello.length; from < stream.length; from += SEGMENTS) {
            for (SimulatedConnection connection : connections) {
                IntStream.range(from, from + SEGMENTS).forEach(offset -> connection.send(offset, offset + 1));
            }
            runRound();
        }
        connections.forEach(SimulatedConnection::deliverAll);
        assertThat(connections.stream()
                        .filter(connection -> connection.deliveredBytes() < stream.length)
                        .count())
                .as("connections with missing data must not outnumber the counted drops")
                .isLessThanOrEqualTo(path.counters().since(before).reasons().getOrDefault(HELLO_DROPPED, 0L));
        for (SimulatedConnection connection : connections) {
            for (int i = 0; i < 3; i++) {
                connection.retransmitFromClient(stream.length + 1);
                connection.retransmitFromTarget();
                connection.deliverAll();
            }
        }
        assertThat(connections).allMatch(SimulatedConnection::isClosed);
        assertThat(path.counters().since(before).flows()).isEqualTo(CONNECTIONS);
        assertThat(path.hellos().takeOutcomes()).hasSize(CONNECTIONS).containsOnly(Outcome.ROUTED);
        assertThat(path.hellos().pending()).isEmpty();
    }

    private void runRound() {
        AtomicInteger barrier = new AtomicInteger();
        List<CompletableFuture<List<SimulatedConnection.InFlightPacket>>> senders = List.of(
                startSender(SimulatedConnection.Leg.FROM_CLIENT, barrier),
                startSender(SimulatedConnection.Leg.FROM_TARGET, barrier));
        for (CompletableFuture<List<SimulatedConnection.InFlightPacket>> sender : senders) {
            for (SimulatedConnection.InFlightPacket packet : sender.join()) {
                Tcp segment = Tcp.parse(packet.frame());
                connections
                        .get(Math.max(segment.sourcePort(), segment.destinationPort()) - FIRST_PORT)
                        .inFlight()
                        .add(packet);
            }
        }
        connections.forEach(connection ->
                connection.deliverAll(SimulatedConnection.Leg.INJECTED, SimulatedConnection.Leg.TO_TARGET));
    }

    private CompletableFuture<List<SimulatedConnection.InFlightPacket>> startSender(
            SimulatedConnection.Leg leg, AtomicInteger barrier) {
        List<List<SimulatedConnection.InFlightPacket>> packets =
                connections.stream().map(connection -> connection.take(leg)).toList();
        return CompletableFuture.supplyAsync(
                () -> {
                    List<SimulatedConnection.InFlightPacket> results = new ArrayList<>();
                    for (int i = 0; i < CONNECTIONS; i++) {
                        barrier.incrementAndGet();
                        for (int spin = 0; spin < MAX_SPINS && barrier.get() < 2 * (i + 1); spin++) {
                            Thread.onSpinWait();
                        }
                        for (SimulatedConnection.InFlightPacket packet : packets.get(i)) {
                            connections.get(i).runDataPath(packet).ifPresent(results::add);
                        }
                    }
                    path.hellos()
                            .takeInjected()
                            .forEach(frame -> results.add(
                                    new SimulatedConnection.InFlightPacket(SimulatedConnection.Leg.INJECTED, frame)));
                    return results;
                },
                task -> new Thread(task).start()); // the new thread inherits the network namespace
    }
}
