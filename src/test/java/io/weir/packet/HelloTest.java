package io.weir.packet;

import static io.weir.packet.RandomHellos.mutated;
import static io.weir.packet.RandomHellos.ofBrowser;
import static io.weir.packet.RandomHellos.shuffled;
import static io.weir.packet.Role.OTHER_TARGET;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.RandomHellos.Part;
import io.weir.packet.SniTables.Outcome;
import io.weir.testing.KernelTest;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests many connections to a listener with SNI routes. Each {@link SimulatedConnection} uses IPv4 or IPv6, and XDP or TC, at
 * random.
 */
@KernelTest
class HelloTest extends HelloFloodCases {

    @Test
    void a_client_hello_can_be_split_at_any_byte_and_arrive_out_of_order() {
        runCases(1, random -> {
            for (byte[] hello : List.of(
                    ClientHello.ofLength(1800),
                    ClientHello.records(ClientHello.ofBrowser(SniFixture.NAME, 32, random), 7))) {
                for (int splitOffset = 1; splitOffset < hello.length; splitOffset++) {
                    assertThat(sendInParts(
                                    random,
                                    hello,
                                    List.of(new Part(0, splitOffset), new Part(splitOffset, hello.length))))
                            .isEqualTo(Outcome.ROUTED);
                    assertThat(sendInParts(
                                    random,
                                    hello,
                                    List.of(new Part(splitOffset, hello.length), new Part(0, splitOffset))))
                            .isEqualTo(Outcome.ROUTED);
                }
            }
        });
    }

    @Test
    void a_split_proxy_header_is_reassembled_even_if_its_parts_arrive_out_of_order() {
        runCases(1, random -> {
            for (byte[] header : List.of(ProxyHeader.v1(), ProxyHeader.v2(20))) {
                byte[] stream = ClientHello.join(header, ClientHello.of(SniFixture.NAME));
                for (int splitOffset = 1; splitOffset < header.length + 6; splitOffset++) {
                    List<Part> parts = List.of(new Part(0, splitOffset), new Part(splitOffset, stream.length));
                    assertThat(sendInParts(random, stream, parts)).isEqualTo(Outcome.ROUTED);
                    assertThat(sendInParts(random, stream, parts.reversed())).isEqualTo(Outcome.ROUTED);
                }
            }
        });
    }

    @Test
    void a_client_hello_is_reassembled_from_shuffled_segments() {
        // Segments may also be duplicated, and may overlap.
        runCases(500, random -> {
            byte[] hello = ofBrowser(random, 1216);
            assertThat(sendInParts(random, hello, shuffled(random, hello))).isIn(Outcome.ROUTED, Outcome.UNKNOWN_NAME);
        });
    }

    @Test
    void tls_records_can_have_any_size() {
        runCases(1, random -> {
            byte[] message =
                    ClientHello.message(ClientHello.keyShareExtension(40), ClientHello.sniExtension("a.example.com"));
            for (int size = 1; size <= message.length; size++) {
                byte[] hello = ClientHello.records(message, size);
                assertThat(sendInParts(random, hello, shuffled(random, hello))).isEqualTo(Outcome.ROUTED);
            }
        });
    }

    @Test
    void a_server_name_at_the_very_end_of_the_buffer_is_found() {
        byte[] emptyExtensions = ClientHello.join(
                Collections.nCopies(4300, ClientHello.keyShareExtension(0)).toArray(byte[][]::new));
        List<byte[]> hellos = List.of(
                ClientHello.ofLength(ClientHello.MAX_RECORD_BYTES + 5),
                ClientHello.ofLength(SniTables.BUFFER_BYTES),
                ClientHello.records(
                        ClientHello.message(emptyExtensions, ClientHello.sniExtension(SniFixture.NAME)),
                        ClientHello.MAX_RECORD_BYTES),
                ClientHello.records(
                        ClientHello.message(
                                ClientHello.keyShareExtension(2780), ClientHello.sniExtension(SniFixture.NAME)),
                        1));
        runCases(4, random -> {
            for (byte[] hello : hellos) {
                assertThat(sendInParts(random, hello, shuffled(random, hello))).isEqualTo(Outcome.ROUTED);
            }
            assertThat(closeAndVerify(
                            open(random, ClientHello.ofLength(SniTables.BUFFER_BYTES + 1)), SniTables.BUFFER_BYTES + 1))
                    .isEqualTo(Outcome.UNREADABLE);
        });
    }

    @Test
    void sni_routing_agrees_with_the_reference_parser_on_fuzzed_client_hellos() {
        Set<Outcome> outcomes = new HashSet<>();
        runCases(2000, random -> {
            byte[] bytes = mutated(random);
            SimulatedConnection connection = open(random, bytes);
            shuffled(random, bytes).forEach(part -> connection.send(part.from(), part.to()));
            outcomes.add(closeAndVerify(connection, bytes.length));
            assertThat(connection.selectedTarget()).isEqualTo(SniFixture.targetOf(bytes));
        });
        assertThat(outcomes)
                .containsExactlyInAnyOrder(
                        Outcome.ROUTED,
                        Outcome.UNKNOWN_NAME,
                        Outcome.NO_NAME,
                        Outcome.UNREADABLE,
                        Outcome.NOT_TLS,
                        Outcome.INCOMPLETE);
    }

    @Test
    void sni_routing_matches_the_reference_model_on_an_unreliable_network() {
        // This test simulates lost, duplicated, reordered and delayed packets.
        runCases(200, this::runLossyConnections);
    }

    @Test
    @Tag("slow")
    void sni_routing_matches_the_reference_model_in_a_long_random_run() {
        runCases(5000, this::runLossyConnections);
    }

    @Test
    void no_byte_is_lost_when_client_data_and_the_syn_ack_arrive_on_different_cpus() {
        runCases(5, random -> {
            path.clearFlows();
            new BindingRace(path).run(random);
        });
    }

    /**
     * Runs three consecutive connections from one client port over a lossy network, without clearing state between
     * them. Packet loss stops early enough that no handshake times out.
     */
    private void runLossyConnections(Random random) {
        int port = nextPort();
        for (int i = 0; i < 3; i++) {
            byte[] bytes = random.nextInt(5) == 0 ? mutated(random) : ofBrowser(random, random.nextInt(5000));
            SimulatedConnection connection = new SimulatedConnection(path, random, port, bytes);
            List<SimulatedConnection.InFlightPacket> inFlight = connection.inFlight();
            double lossRate = random.nextDouble(0.5);
            double secondsLeft = 12;
            for (int steps = random.nextInt(150); steps > 0; steps--) {
                if (!inFlight.isEmpty() && random.nextInt(8) > 0) {
                    int index = random.nextInt(inFlight.size());
                    SimulatedConnection.InFlightPacket packet =
                            random.nextInt(6) == 0 ? inFlight.get(index) : inFlight.remove(index);
                    if (random.nextDouble() > lossRate) {
                        connection.deliver(packet);
                    }
                } else if (random.nextBoolean()) {
                    connection.retransmitFromClient(Math.min(bytes.length + 1, random.nextInt(2 * bytes.length + 1)));
                } else if (random.nextBoolean()) {
                    connection.retransmitFromTarget();
                } else {
                    // Multiples of 0.35 s avoid landing exactly on a timeout.
                    double seconds = 0.35 * (1 << random.nextInt(6));
                    if (seconds < secondsLeft) {
                        secondsLeft -= seconds;
                        connection.advanceTime(seconds);
                    }
                }
            }
            closeAndVerify(connection, bytes.length);
        }
    }

    /** Sends a ClientHello in parts. The target must receive all of it without a timeout or a retransmission. */
    private Outcome sendInParts(Random random, byte[] hello, List<Part> parts) {
        SimulatedConnection connection = open(random, hello);
        parts.forEach(part -> connection.send(part.from(), part.to()));
        connection.deliverAll();
        assertThat(connection.deliveredBytes()).as("delivered of %s", parts).isEqualTo(hello.length);
        assertThat(connection.selectedTarget()).isEqualTo(SniFixture.targetOf(hello));
        return singleOutcome(connection);
    }

    /** Closes the connection over a lossless network. Checks that all data has arrived in both directions. */
    private static Outcome closeAndVerify(SimulatedConnection connection, int length) {
        for (int round = 0; round < 20 && !connection.isClosed(); round++) {
            if (round > 1) {
                connection.advanceTime(1.05);
            }
            connection.retransmitFromClient(length + 1);
            connection.deliverAll();
            connection.retransmitFromTarget();
            connection.deliverAll();
        }
        assertThat(connection.isClosed())
                .as("closed, with %d of %d bytes delivered", connection.deliveredBytes(), length)
                .isTrue();
        return singleOutcome(connection);
    }

    private static Outcome singleOutcome(SimulatedConnection connection) {
        List<Outcome> outcomes = path.hellos().takeOutcomes();
        assertThat(outcomes).hasSize(1);
        assertThat(outcomes.getFirst() == Outcome.ROUTED)
                .as("counted as routed")
                .isEqualTo(connection.selectedTarget() != OTHER_TARGET);
        return outcomes.getFirst();
    }

    private SimulatedConnection open(Random random, byte[] stream) {
        SimulatedConnection connection = new SimulatedConnection(path, random, nextPort(), stream);
        connection.deliverAll();
        return connection;
    }
}
