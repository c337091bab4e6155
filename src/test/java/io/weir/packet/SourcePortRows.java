// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Story.CLIENT_ISN;
import static io.weir.packet.Story.TARGET_ISN;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Protocol;
import io.weir.packet.Counters.Count;
import io.weir.packet.Transport.Tcp;
import io.weir.stats.Reason;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Test cases for allocating NAT source ports, including taking a port away from another flow. */
final class SourcePortRows {

    /** TCP options: an MSS, a NOP, a timestamp and another NOP. The first NOP puts the timestamp at an odd offset. */
    private static final byte[] OPTIONS = HexFormat.of().parseHex("020405b401080a112233440000000001");

    private static final byte[] WITHOUT_TIMESTAMP = HexFormat.of().parseHex("020405b4" + "01".repeat(12));

    private SourcePortRows() {}

    private static Translated withPorts(Story story, int ports) {
        story.forwardBy(FullNatRows.FULL_NAT.withPorts(ports));
        return Translated.usual(story);
    }

    static List<Row> all() {
        return Stream.of(exhaustion(), timeWait()).flatMap(List::stream).toList();
    }

    private static List<Row> exhaustion() {
        return List.of(
                Row.of("an established connection keeps its port, and each target has its own port pool", story -> {
                            Translated first = withPorts(story, 1).connects();
                            story.later(200);
                            story.client(first.of(OTHER_CLIENT).syn()).dropped(Reason.NO_SOURCE_PORT);
                            story.weights(OTHER_TARGET);
                            first.of(OTHER_CLIENT).to(OTHER_TARGET).connects().exchanges();
                            first.exchanges();
                        })
                        .counting(Reason.NO_SOURCE_PORT),
                Row.of("a retransmitted SYN keeps its port", story -> {
                    Translated connection = begin(withPorts(story, 20), CLIENT_ISN);
                    connection.asks(connection.syn());
                    connection.completes();
                }),
                Row.of("a half-open flow can lose its port, and replies then reach only the new client", story -> {
                    Translated forged = withPorts(story, 1);
                    forged.begins();
                    story.later(3);
                    forged.of(OTHER_CLIENT).connects().exchanges();
                    assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                }),
                Row.of(
                                "a young half-open flow gives its port only to a client that has answered a challenge",
                                story -> {
                                    Translated forged = withPorts(story, 1);
                                    forged.begins();
                                    Translated real = forged.of(OTHER_CLIENT);
                                    Packet proof = real.challenged();
                                    story.client(proof.outOf(FAR_CLIENT.address(story.family()), real.clientPort()))
                                            .dropped(Reason.CONNECTION_UNKNOWN);
                                    story.client(real.request(RST)).dropped(Reason.CONNECTION_UNKNOWN);
                                    real.proves();
                                    forged.of(FAR_CLIENT).challenged();
                                    real.fromPort(7).begins();
                                    forged.challenged();
                                    real.fromPort(7).completes().exchanges();
                                })
                        .counting(Reason.SYN_CHALLENGED, Reason.CONNECTION_UNKNOWN),
                Row.of("a listener without an address also accepts the answer to a SYN challenge", story -> {
                            story.node(setup -> setup.withListeners(List.of(new Listener(
                                    Optional.empty(),
                                    Side.CLIENTS,
                                    VIP.port(),
                                    Set.of(Protocol.TCP),
                                    Setup.PROXY,
                                    Setup.GROUP,
                                    false,
                                    false))));
                            Translated forged = withPorts(story, 1);
                            forged.begins();
                            forged.of(OTHER_CLIENT).proves().connects().exchanges();
                        })
                        .counting(Reason.SYN_CHALLENGED),
                Row.of("the RST that answers a SYN challenge does not reset an earlier flow of the port", story -> {
                            Translated real = withPorts(story, 1).connects();
                            story.weights(Role.OTHER_TARGET);
                            real.of(OTHER_CLIENT).to(Role.OTHER_TARGET).begins();
                            real.to(Role.OTHER_TARGET).proves().begins();
                        })
                        .counting(Reason.SYN_CHALLENGED),
                Row.of(
                                "a new client can neither read from the port's earlier connection at the target nor send into it",
                                story -> {
                                    Translated next = withPorts(story, 1);
                                    next.begins();
                                    story.target(next.reply(ACK)).passed(Reason.NOT_SERVICE);
                                    story.client(next.request(ACK)).dropped(Reason.BEFORE_HANDSHAKE);
                                    next.completes().exchanges();
                                })
                        .counting(Reason.BEFORE_HANDSHAKE, Reason.NOT_SERVICE),
                Row.of(
                        "a flood takes the ports of its older flows, but not of a recent handshake",
                        story -> {
                            Translated any = withPorts(story, 8);
                            for (int port = 1; port <= 7; port++) {
                                begin(any.fromPort(port), CLIENT_ISN);
                                if (port == 3) {
                                    // This loop uses up nearly all NAT ports. Weir searches for a port at random, so
                                    // the last flows might miss the few free ports, and the test would be flaky. Age
                                    // the first three flows, so that later flows can also take over their ports.
                                    story.later(3);
                                }
                            }
                            story.later(3);
                            Translated real = begin(any.of(OTHER_CLIENT), CLIENT_ISN);
                            story.later(0.1);
                            for (int port = 8; port <= 9; port++) {
                                assertThat(begin(any.fromPort(port), CLIENT_ISN).port())
                                        .isNotEqualTo(real.port());
                            }
                            real.completes();
                        }),
                Row.of("a connection that its client has reset gives up its port after a delay", story -> {
                            Translated reset = withPorts(story, 1).connects();
                            reset.asks(reset.request(RST));
                            Translated next = reset.of(OTHER_CLIENT);
                            story.client(next.syn()).dropped(Reason.NO_SOURCE_PORT);
                            story.later(3);
                            story.client(next.syn())
                                    .ending(TARGET)
                                    .counting(Count.SYNS)
                                    .sent(next.forwarded(next.syn()));
                            next.completes().exchanges();
                        })
                        .counting(Reason.NO_SOURCE_PORT),
                Row.of(
                        "a client that resets the port's earlier connection at the target keeps the port once",
                        story -> {
                            Translated connection = begin(withPorts(story, 20), CLIENT_ISN);
                            connection.asks(connection.request(RST));
                            connection.asks(connection.syn());
                            connection.asks(connection.request(RST));
                            assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        }),
                Row.of("a node allocates only its share of the ports, and skips listener ports", story -> {
                            story.node(setup -> setup.with(new Listener(
                                    Optional.empty(),
                                    Side.CLIENTS,
                                    Modes.FIRST_PORT + 3,
                                    Setup.both(),
                                    Setup.PROXY,
                                    Setup.GROUP,
                                    false,
                                    false)));
                            story.forwardBy(FullNatRows.FULL_NAT.withPorts(6).withShare(1, 2));
                            Translated any = Translated.usual(story);
                            assertThat(Stream.of(1, 2)
                                            .map(port -> begin(any.fromPort(port), CLIENT_ISN)
                                                    .completes()
                                                    .port()))
                                    .containsExactlyInAnyOrder(Modes.FIRST_PORT + 1, Modes.FIRST_PORT + 5);
                            story.client(any.syn()).dropped(Reason.NO_SOURCE_PORT);
                        })
                        .counting(Reason.NO_SOURCE_PORT));
    }

    private static List<Row> timeWait() {
        return List.of(
                Row.of(
                                "a port in TIME-WAIT goes to a SYN with a higher sequence number, which loses its timestamp",
                                story -> {
                                    Translated any = withPorts(story, 2);
                                    Translated low = begin(any, CLIENT_ISN).completes();
                                    Translated high = begin(any.of(OTHER_CLIENT), CLIENT_ISN)
                                            .completes();
                                    closedByTarget(low, 0x1000_0000);
                                    closedByTarget(high, 0x9000_0000);
                                    // Both source ports belong to connections that have just closed. They cannot be
                                    // reused yet, because a final ACK may still be in flight.
                                    story.client(any.of(FAR_CLIENT).syn()).dropped(Reason.NO_SOURCE_PORT);
                                    story.later(1);
                                    for (Translated resting : List.of(high, low)) {
                                        Translated next = resting.of(FAR_CLIENT).fromPort(resting.port());
                                        int sequence = resting == low ? 0x5000_0000 : 0xd000_0000;
                                        story.client(syn(next, sequence, OPTIONS))
                                                .ending(TARGET)
                                                .counting(Count.SYNS)
                                                .sent(next.forwarded(syn(next, sequence, WITHOUT_TIMESTAMP)));
                                        story.client(syn(next, sequence, OPTIONS))
                                                .sent(next.forwarded(syn(next, sequence, WITHOUT_TIMESTAMP)));
                                    }
                                })
                        .counting(Reason.NO_SOURCE_PORT),
                Row.of("a port is still in TIME-WAIT after the record of its connection is gone", story -> {
                    Translated first = withPorts(story, 1).connects();
                    closedByTarget(first, 0x1000_0000);
                    story.path().forgetFlowsAlone();
                    Translated next = first.of(OTHER_CLIENT);
                    story.client(syn(next, 0x5000_0000, OPTIONS))
                            .counting(Count.SYNS)
                            .sent(next.forwarded(syn(next, 0x5000_0000, WITHOUT_TIMESTAMP)));
                }),
                Row.of(
                        "after a client has closed first, the target has no TIME-WAIT and the next SYN keeps its timestamp",
                        story -> {
                            Translated first = withPorts(story, 1).connects();
                            first.asks(first.request(FIN | ACK));
                            first.answers(
                                    first.reply(story.tcp(TARGET, CLIENT, FIN | ACK, TARGET_ISN + 1, CLIENT_ISN + 5)));
                            story.later(1);
                            Translated next = first.of(OTHER_CLIENT);
                            story.client(syn(next, 7, OPTIONS))
                                    .ending(TARGET)
                                    .counting(Count.SYNS)
                                    .sent(next.forwarded(syn(next, 7, OPTIONS)));
                        }));
    }

    /** Sends the client's SYN. Returns a copy of {@code connection} with the NAT source port that Weir allocated. */
    private static Translated begin(Translated connection, int sequence) {
        Packet syn = syn(connection, sequence, new byte[0]);
        Step step = connection.story().client(syn).counting(Count.SYNS);
        Translated begun = connection.as(Modes.HOST, step.sourcePort());
        step.sent(begun.forwarded(syn));
        return begun;
    }

    private static Packet syn(Translated connection, int sequence, byte[] options) {
        return connection
                .syn()
                .with(new Tcp(connection.clientPort(), VIP.port(), SYN, sequence, 0, options, new byte[0]));
    }

    private static void closedByTarget(Translated connection, int clientSequence) {
        Story story = connection.story();
        connection.answers(
                connection.reply(story.tcp(TARGET, connection.client(), FIN | ACK, TARGET_ISN + 1, clientSequence)));
        connection.asks(
                connection.request(story.tcp(connection.client(), VIP, FIN | ACK, clientSequence, TARGET_ISN + 2)));
    }
}
