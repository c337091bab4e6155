package io.weir.packet;

import static io.weir.packet.RandomHellos.mutated;
import static io.weir.packet.RandomHellos.ofBrowser;
import static io.weir.packet.RandomHellos.shuffled;
import static io.weir.packet.Role.OTHER_TARGET;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Hellos.Outcome;
import io.weir.packet.RandomHellos.Part;
import io.weir.testing.KernelTest;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests many connections to a listener with SNI routes. Each {@link Conversation} uses IPv4 or IPv6, and XDP or TC, at
 * random.
 */
@KernelTest
class HelloTest extends HelloFloodCases {

    @Test
    void a_client_hello_can_be_split_at_any_byte_and_its_two_parts_can_arrive_in_either_order() {
        times(1, random -> {
            for (byte[] hello : List.of(
                    ClientHello.ofLength(1800),
                    ClientHello.records(ClientHello.ofBrowser(Tenants.NAME, 32, random), 7))) {
                for (int cut = 1; cut < hello.length; cut++) {
                    assertThat(arrives(random, hello, List.of(new Part(0, cut), new Part(cut, hello.length))))
                            .isEqualTo(Outcome.ROUTED);
                    assertThat(arrives(random, hello, List.of(new Part(cut, hello.length), new Part(0, cut))))
                            .isEqualTo(Outcome.ROUTED);
                }
            }
        });
    }

    @Test
    void a_split_proxy_header_is_reassembled_even_if_its_parts_arrive_out_of_order() {
        times(1, random -> {
            for (byte[] header : List.of(ProxyHeader.v1(), ProxyHeader.v2(20))) {
                byte[] stream = ClientHello.join(header, ClientHello.of(Tenants.NAME));
                for (int cut = 1; cut < header.length + 6; cut++) {
                    List<Part> parts = List.of(new Part(0, cut), new Part(cut, stream.length));
                    assertThat(arrives(random, stream, parts)).isEqualTo(Outcome.ROUTED);
                    assertThat(arrives(random, stream, parts.reversed())).isEqualTo(Outcome.ROUTED);
                }
            }
        });
    }

    @Test
    void a_client_hello_is_reassembled_from_shuffled_segments() {
        // Segments may also be duplicated, and may overlap.
        times(500, random -> {
            byte[] hello = ofBrowser(random, 1216);
            assertThat(arrives(random, hello, shuffled(random, hello))).isIn(Outcome.ROUTED, Outcome.UNKNOWN_NAME);
        });
    }

    @Test
    void tls_records_can_have_any_size() {
        times(1, random -> {
            byte[] message = ClientHello.message(ClientHello.filler(40), ClientHello.name("a.example.com"));
            for (int size = 1; size <= message.length; size++) {
                byte[] hello = ClientHello.records(message, size);
                assertThat(arrives(random, hello, shuffled(random, hello))).isEqualTo(Outcome.ROUTED);
            }
        });
    }

    @Test
    void a_server_name_is_found_even_if_it_ends_at_the_last_byte_of_the_buffer() {
        byte[] empties = ClientHello.join(
                Collections.nCopies(4300, ClientHello.filler(0)).toArray(byte[][]::new));
        List<byte[]> hellos = List.of(
                ClientHello.ofLength(ClientHello.RECORD_MOST + 5),
                ClientHello.ofLength(Hellos.ROOM),
                ClientHello.records(
                        ClientHello.message(empties, ClientHello.name(Tenants.NAME)), ClientHello.RECORD_MOST),
                ClientHello.records(ClientHello.message(ClientHello.filler(2780), ClientHello.name(Tenants.NAME)), 1));
        times(4, random -> {
            for (byte[] hello : hellos) {
                assertThat(arrives(random, hello, shuffled(random, hello))).isEqualTo(Outcome.ROUTED);
            }
            assertThat(closes(open(random, ClientHello.ofLength(Hellos.ROOM + 1)), Hellos.ROOM + 1))
                    .isEqualTo(Outcome.UNREADABLE);
        });
    }

    @Test
    void random_and_mutated_hellos_get_the_route_that_the_reference_parser_predicts() {
        Set<Outcome> seen = new HashSet<>();
        times(2000, random -> {
            byte[] bytes = mutated(random);
            Conversation conversation = open(random, bytes);
            shuffled(random, bytes).forEach(part -> conversation.send(part.from(), part.to()));
            seen.add(closes(conversation, bytes.length));
            assertThat(conversation.chosen()).isEqualTo(Tenants.targetOf(bytes));
        });
        assertThat(seen)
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
        times(200, this::histories);
    }

    @Test
    @Tag("slow")
    void sni_routing_matches_the_reference_model_in_a_long_random_run() {
        times(5000, this::histories);
    }

    @Test
    void no_byte_is_lost_when_client_data_and_the_syn_ack_arrive_on_different_cpus() {
        times(5, random -> {
            path.forgetFlowsAlone();
            new BindingRace(path).run(random);
        });
    }

    /**
     * Runs three consecutive connections from one client port over a lossy network, without clearing state between
     * them. Packet loss stops early enough that no handshake times out.
     */
    private void histories(Random random) {
        int port = nextPort();
        for (int i = 0; i < 3; i++) {
            byte[] bytes = random.nextInt(5) == 0 ? mutated(random) : ofBrowser(random, random.nextInt(5000));
            Conversation conversation = new Conversation(path, random, port, bytes);
            List<Conversation.Flight> flights = conversation.flights();
            double loss = random.nextDouble(0.5);
            double left = 12;
            for (int steps = random.nextInt(150); steps > 0; steps--) {
                if (!flights.isEmpty() && random.nextInt(8) > 0) {
                    int index = random.nextInt(flights.size());
                    Conversation.Flight flight = random.nextInt(6) == 0 ? flights.get(index) : flights.remove(index);
                    if (random.nextDouble() > loss) {
                        conversation.deliver(flight);
                    }
                } else if (random.nextBoolean()) {
                    conversation.clientRepeats(Math.min(bytes.length + 1, random.nextInt(2 * bytes.length + 1)));
                } else if (random.nextBoolean()) {
                    conversation.targetRepeats();
                } else {
                    // Pause for a multiple of 0.35 s, so that the clock never stops right at one of Weir's timeouts.
                    // There, a tiny timing difference could change the test's result.
                    double seconds = 0.35 * (1 << random.nextInt(6));
                    if (seconds < left) {
                        left -= seconds;
                        conversation.later(seconds);
                    }
                }
            }
            closes(conversation, bytes.length);
        }
    }

    /** Sends a ClientHello in parts. The target must receive all of it without a timeout or a retransmission. */
    private Outcome arrives(Random random, byte[] hello, List<Part> parts) {
        Conversation conversation = open(random, hello);
        parts.forEach(part -> conversation.send(part.from(), part.to()));
        conversation.settle();
        assertThat(conversation.delivered()).as("delivered of %s", parts).isEqualTo(hello.length);
        assertThat(conversation.chosen()).isEqualTo(Tenants.targetOf(hello));
        return countedOnce(conversation);
    }

    /** Closes the connection over a lossless network. Checks that all data has arrived in both directions. */
    private static Outcome closes(Conversation conversation, int length) {
        for (int round = 0; round < 20 && !conversation.isClosed(); round++) {
            if (round > 1) {
                conversation.later(1.05);
            }
            conversation.clientRepeats(length + 1);
            conversation.settle();
            conversation.targetRepeats();
            conversation.settle();
        }
        assertThat(conversation.isClosed())
                .as("closed, with %d of %d bytes delivered", conversation.delivered(), length)
                .isTrue();
        return countedOnce(conversation);
    }

    private static Outcome countedOnce(Conversation conversation) {
        List<Outcome> counted = path.hellos().counted();
        assertThat(counted).hasSize(1);
        assertThat(counted.getFirst() == Outcome.ROUTED)
                .as("counted as routed")
                .isEqualTo(conversation.chosen() != OTHER_TARGET);
        return counted.getFirst();
    }

    private Conversation open(Random random, byte[] stream) {
        Conversation conversation = new Conversation(path, random, nextPort(), stream);
        conversation.settle();
        return conversation;
    }
}
