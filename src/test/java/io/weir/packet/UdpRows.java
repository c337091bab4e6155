package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;

/** Test cases for UDP flows, and for the special values of UDP checksums. */
final class UdpRows {

    private UdpRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("one datagram makes a half-open flow", story -> {
                    story.asks(story.udp(CLIENT, VIP));
                    assertThat(story.halfOpen(CLIENT, VIP, UDP).orElseThrow().state())
                            .isEqualTo(State.UDP_NEW);
                    assertThat(story.flow(CLIENT, VIP, UDP)).isEmpty();
                }),
                Row.of("a flood of unanswered datagrams does not confirm the flow", story -> {
                    Packet datagram = story.udp(CLIENT, VIP);
                    for (int i = 0; i < 5; i++) {
                        story.asks(datagram);
                    }
                    assertThat(story.halfOpen(CLIENT, VIP, UDP).orElseThrow().state())
                            .isEqualTo(State.UDP_NEW);
                    assertThat(story.flow(CLIENT, VIP, UDP)).isEmpty();
                }),
                Row.of("a request and its replies do not confirm the flow: the client's address may be forged", story -> {
                            story.asks(story.udp(CLIENT, VIP));
                            story.answers(story.udp(TARGET, CLIENT));
                            story.answers(story.udp(TARGET, CLIENT));
                            assertThat(story.halfOpen(CLIENT, VIP, UDP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.UDP_ANSWERED);
                            assertThat(story.flow(CLIENT, VIP, UDP)).isEmpty();
                        })
                        .everywhere(),
                Row.of("the client's next datagram after a reply confirms the flow", story -> {
                            story.asks(story.udp(CLIENT, VIP));
                            story.answers(story.udp(TARGET, CLIENT));
                            story.weights(OTHER_TARGET);
                            Packet another = story.udp(CLIENT, VIP);
                            story.client(another).confirming(TARGET).sent(story.forwarded(another));
                            story.asks(another);
                            story.answers(story.udp(TARGET, CLIENT));
                            assertThat(story.halfOpen(CLIENT, VIP, UDP)).isEmpty();
                            assertThat(story.flow(TARGET, CLIENT, UDP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.ESTABLISHED);
                        })
                        .everywhere(),
                Row.of("a client that is never answered has its flow confirmed after a second", story -> {
                    Packet datagram = story.udp(CLIENT, VIP);
                    story.asks(datagram);
                    story.weights(OTHER_TARGET);
                    story.later(0.6);
                    story.asks(datagram);
                    story.later(0.6);
                    story.client(datagram).confirming(TARGET).sent(story.forwarded(datagram));
                    story.asks(datagram);
                    assertThat(story.halfOpen(CLIENT, VIP, UDP)).isEmpty();
                }),
                Row.of("a target that replies to one request for longer than a second confirms the flow", story -> {
                            story.asks(story.udp(CLIENT, VIP));
                            Packet answer = story.udp(TARGET, CLIENT);
                            story.answers(answer);
                            story.later(1.1);
                            story.leaves(story.target(answer).confirming(TARGET), story.returned(answer));
                            story.answers(answer);
                        })
                        .everywhere(),
                Row.of("above the high watermark, UDP flows stay half-open but are still forwarded", story -> {
                            story.node(setup -> setup.withHighWatermark(1));
                            story.handshake();
                            Packet datagram = story.udp(CLIENT, VIP);
                            story.asks(datagram);
                            story.answers(story.udp(TARGET, CLIENT));
                            story.weights(OTHER_TARGET);
                            for (int i = 0; i < 2; i++) {
                                story.client(datagram).noting(Reason.TABLE_FULL).sent(story.forwarded(datagram));
                                Packet answer = story.udp(TARGET, CLIENT);
                                story.leaves(story.target(answer).noting(Reason.TABLE_FULL), story.returned(answer));
                            }
                            assertThat(story.halfOpen(CLIENT, VIP, UDP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.GUEST);
                            story.weights(TARGET);
                            story.handshake(OTHER_CLIENT, VIP, TARGET);
                        })
                        .everywhere()
                        .counting(Reason.TABLE_FULL),
                Row.of("UDP flows get half of the table, and the rest is for TCP", story -> {
                            // Simulate a table with room for 4 flows, so that UDP may use 2. The data path derives this
                            // limit from the high watermark, which is 3/4 of the table size.
                            story.node(setup -> setup.withHighWatermark(3));
                            confirm(story, 5000);
                            confirm(story, 5001);
                            Packet third = asked(story, 5002);
                            story.client(third).noting(Reason.TABLE_FULL).sent(story.forwarded(third));
                            story.handshake();
                        })
                        .counting(Reason.TABLE_FULL),
                Row.of("an empty group does not affect datagrams of an existing flow", story -> {
                            story.asks(story.udp(CLIENT, VIP));
                            story.weights();
                            story.asks(story.udp(CLIENT, VIP));
                            story.client(story.udp(OTHER_CLIENT, VIP)).dropped(Reason.NO_TARGET);
                        })
                        .counting(Reason.NO_TARGET),
                Row.of("a reply on the clients' interface does not confirm the flow", story -> {
                            story.asks(story.udp(CLIENT, VIP));
                            Packet forged = story.udp(TARGET, CLIENT);
                            story.leaves(
                                    story.here(Side.CLIENTS, forged).noting(Reason.REPLY_UNPROVEN),
                                    story.returned(forged));
                            story.asks(story.udp(CLIENT, VIP));
                            assertThat(story.flow(CLIENT, VIP, UDP)).isEmpty();
                        })
                        .everywhere()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("a datagram continues a flow that has timed out but was not removed yet", story -> {
                            story.exchange();
                            story.weights(OTHER_TARGET);
                            story.later(Setup.UDP_SECONDS + 1);
                            story.asks(story.udp(CLIENT, VIP));
                            story.answers(story.udp(TARGET, CLIENT));
                        })
                        .everywhere(),
                Row.of("replies keep a UDP flow alive", story -> {
                    story.exchange();
                    story.weights(OTHER_TARGET);
                    for (int i = 0; i < 3; i++) {
                        story.later(Setup.UDP_SECONDS - 1);
                        story.answers(story.udp(TARGET, CLIENT));
                    }
                    story.asks(story.udp(CLIENT, VIP));
                }),
                Row.of("a datagram without a checksum is forwarded without one", story -> {
                            Packet bare = unchecked(story.udp(CLIENT, VIP));
                            story.asks(bare);
                            story.answers(unchecked(story.udp(TARGET, CLIENT)));
                        })
                        .everywhere()
                        .in(Family.V4),
                Row.of("a checksum that becomes zero is sent as 0xffff", story -> {
                            story.asks(summingToZero(
                                    story.udp(CLIENT, VIP),
                                    story.udp(CLIENT, VIP).toward(TARGET)));
                            Packet answer = summingToZero(
                                    story.udp(TARGET, CLIENT),
                                    story.udp(TARGET, CLIENT).outOf(VIP));
                            story.answers(answer);
                        })
                        .everywhere(),
                Row.of("a wrong checksum stays wrong by the same difference", story -> {
                    byte[] frame = story.udp(CLIENT, VIP).frame();
                    frame[frame.length - 1] ^= 1;
                    DataPath.Outcome outcome = story.path().run(story.hook(), Side.CLIENTS, frame);
                    assertThat(Dissector.wrongChecksums(outcome.frame())).containsExactly("udp checksum");
                    outcome.frame()[frame.length - 1] ^= 1;
                    assertThat(outcome.frame())
                            .isEqualTo(story.forwarded(story.udp(CLIENT, VIP)).frame());
                }));
    }

    static Packet unchecked(Packet packet) {
        Transport.Udp udp = (Transport.Udp) packet.transport();
        return packet.with(new Transport.Udp(udp.sourcePort(), udp.destinationPort(), false, udp.data()));
    }

    /** Chooses the packet's data so that its checksum is zero after translation. */
    static Packet summingToZero(Packet packet, Packet translated) {
        Transport.Udp udp = (Transport.Udp) packet.transport();
        byte[] bytes = translated
                .with(((Transport.Udp) translated.transport()).withData(new byte[udp.data().length]))
                .transportBytes();
        // Copy the UDP checksum (at offset 6) into the all-zero payload. This makes the ones' complement sum 0xffff, so
        // the new checksum is zero.
        byte[] data = new byte[udp.data().length];
        System.arraycopy(bytes, 6, data, 0, 2);
        Packet chosen = packet.with(udp.withData(data));
        assertThat(translated
                        .with(((Transport.Udp) translated.transport()).withData(data))
                        .transportBytes())
                .as("the translation's checksum")
                .startsWith(startOf(translated, data));
        return chosen;
    }

    private static byte[] startOf(Packet translated, byte[] data) {
        Transport.Udp udp = ((Transport.Udp) translated.transport()).withData(data);
        return new byte[] {
            (byte) (udp.sourcePort() >>> 8),
            (byte) udp.sourcePort(),
            (byte) (udp.destinationPort() >>> 8),
            (byte) udp.destinationPort(),
            0,
            (byte) (8 + data.length),
            (byte) 0xff,
            (byte) 0xff
        };
    }

    /** Sends a datagram from the given client port, lets the target answer once, and returns the datagram. */
    private static Packet asked(Story story, int port) {
        Packet question = story.udp(CLIENT, VIP).outOf(CLIENT.address(story.family()), port);
        story.asks(question);
        story.answers(story.udp(TARGET, CLIENT).toward(CLIENT.address(story.family()), port));
        return question;
    }

    private static void confirm(Story story, int port) {
        Packet next = asked(story, port);
        story.client(next).confirming(TARGET).sent(story.forwarded(next));
    }
}
