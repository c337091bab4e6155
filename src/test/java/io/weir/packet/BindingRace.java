package io.weir.packet;

import static io.weir.stats.Reason.HELLO_DROPPED;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Hellos.Outcome;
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
    private static final int SPINS = 5000; // bounds the spin-wait, because the other thread may not be running

    private final DataPath path;
    private final List<Conversation> all = new ArrayList<>();

    BindingRace(DataPath path) {
        this.path = path;
    }

    void run(Random random) {
        byte[] hello = ClientHello.of(Tenants.NAME);
        byte[] stream = ClientHello.join(hello, ClientHello.noise(ROUNDS * SEGMENTS));
        Counters before = path.counters();
        for (int i = 0; i < CONNECTIONS; i++) {
            Conversation one = new Conversation(path, random, FIRST_PORT + i, stream);
            int acknowledged = i % 2 * 50;
            one.settle();
            one.send(0, acknowledged);
            one.send(acknowledged, hello.length);
            one.settle(Conversation.Leg.FROM_CLIENT, Conversation.Leg.TO_CLIENT, Conversation.Leg.TO_TARGET);
            all.add(one);
        }
        for (int from = hello.length; from < stream.length; from += SEGMENTS) {
            for (Conversation one : all) {
                IntStream.range(from, from + SEGMENTS).forEach(at -> one.send(at, at + 1));
            }
            round();
        }
        all.forEach(Conversation::settle);
        assertThat(all.stream().filter(one -> one.delivered() < stream.length).count())
                .as("connections with missing data must not outnumber the counted drops")
                .isLessThanOrEqualTo(path.counters().since(before).reasons().getOrDefault(HELLO_DROPPED, 0L));
        for (Conversation one : all) {
            for (int i = 0; i < 3; i++) {
                one.clientRepeats(stream.length + 1);
                one.targetRepeats();
                one.settle();
            }
        }
        assertThat(all).allMatch(Conversation::isClosed);
        assertThat(path.counters().since(before).flows()).isEqualTo(CONNECTIONS);
        assertThat(path.hellos().counted()).hasSize(CONNECTIONS).containsOnly(Outcome.ROUTED);
        assertThat(path.hellos().waiting()).isEmpty();
    }

    private void round() {
        AtomicInteger arrived = new AtomicInteger();
        List<CompletableFuture<List<Conversation.Flight>>> sides =
                List.of(side(Conversation.Leg.FROM_CLIENT, arrived), side(Conversation.Leg.FROM_TARGET, arrived));
        for (CompletableFuture<List<Conversation.Flight>> side : sides) {
            for (Conversation.Flight flight : side.join()) {
                Tcp segment = Tcp.in(flight.frame());
                all.get(Math.max(segment.sourcePort(), segment.destinationPort()) - FIRST_PORT)
                        .flights()
                        .add(flight);
            }
        }
        all.forEach(one -> one.settle(Conversation.Leg.FED, Conversation.Leg.TO_TARGET));
    }

    private CompletableFuture<List<Conversation.Flight>> side(Conversation.Leg leg, AtomicInteger arrived) {
        List<List<Conversation.Flight>> packets =
                all.stream().map(one -> one.take(leg)).toList();
        return CompletableFuture.supplyAsync(
                () -> {
                    List<Conversation.Flight> results = new ArrayList<>();
                    for (int i = 0; i < CONNECTIONS; i++) {
                        arrived.incrementAndGet();
                        for (int spin = 0; spin < SPINS && arrived.get() < 2 * (i + 1); spin++) {
                            Thread.onSpinWait();
                        }
                        for (Conversation.Flight flight : packets.get(i)) {
                            all.get(i).cross(flight).ifPresent(results::add);
                        }
                    }
                    path.hellos()
                            .fed()
                            .forEach(frame -> results.add(new Conversation.Flight(Conversation.Leg.FED, frame)));
                    return results;
                },
                work -> new Thread(work).start()); // the new thread inherits the network namespace
    }
}
