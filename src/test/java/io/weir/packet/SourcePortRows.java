// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.PacketScript.CLIENT_ISN;
import static io.weir.packet.PacketScript.TARGET_ISN;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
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
    static final byte[] OPTIONS = HexFormat.of().parseHex("020405b401080a112233440000000001");

    static final byte[] WITHOUT_TIMESTAMP = HexFormat.of().parseHex("020405b4" + "01".repeat(12));

    private SourcePortRows() {}

    private static SnatConnection withPorts(PacketScript script, int ports) {
        script.setModes(FullNatRows.FULL_NAT.withPorts(ports));
        return SnatConnection.defaults(script);
    }

    static List<Row> all() {
        return Stream.of(exhaustion(), timeWait()).flatMap(List::stream).toList();
    }

    private static List<Row> exhaustion() {
        return List.of(
                Row.of("an established connection keeps its port, and each target has its own port pool", script -> {
                            SnatConnection first = withPorts(script, 1).connect();
                            script.advanceTime(200);
                            script.fromClient(first.withClient(OTHER_CLIENT).syn())
                                    .dropped(Reason.NO_SOURCE_PORT);
                            script.setTargets(OTHER_TARGET);
                            first.withClient(OTHER_CLIENT)
                                    .withTarget(OTHER_TARGET)
                                    .connect()
                                    .exchangeData();
                            first.exchangeData();
                        })
                        .counting(Reason.NO_SOURCE_PORT),
                Row.of("a retransmitted SYN keeps its port", script -> {
                    SnatConnection connection = sendSyn(withPorts(script, 20), CLIENT_ISN);
                    connection.sendRequest(connection.syn());
                    connection.completeHandshake();
                }),
                Row.of("a half-open flow can lose its port, and replies then reach only the new client", script -> {
                    SnatConnection forged = withPorts(script, 1);
                    forged.sendSyn();
                    script.advanceTime(3);
                    forged.withClient(OTHER_CLIENT).connect().exchangeData();
                    assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                }),
                Row.of(
                                "a young half-open flow gives its port only to a client that has answered a challenge",
                                script -> {
                                    SnatConnection forged = withPorts(script, 1);
                                    forged.sendSyn();
                                    SnatConnection real = forged.withClient(OTHER_CLIENT);
                                    Packet challengeResponse = real.expectChallenge();
                                    script.fromClient(challengeResponse.withSource(
                                                    FAR_CLIENT.address(script.family()), real.clientPort()))
                                            .dropped(Reason.CONNECTION_UNKNOWN);
                                    script.fromClient(real.request(RST)).dropped(Reason.CONNECTION_UNKNOWN);
                                    real.passChallenge();
                                    forged.withClient(FAR_CLIENT).expectChallenge();
                                    real.fromPort(7).sendSyn();
                                    forged.expectChallenge();
                                    real.fromPort(7).completeHandshake().exchangeData();
                                })
                        .counting(Reason.SYN_CHALLENGED, Reason.CONNECTION_UNKNOWN),
                Row.of("a challenged SYN counts once toward the client's rate limit", script -> {
                            SnatConnection forged = withPorts(script, 1);
                            script.configure(setup -> setup.withLimits(RateLimitRows.perSourceLimit(1, 2)));
                            forged.sendSyn();
                            forged.withClient(FAR_CLIENT)
                                    .passChallenge()
                                    .connect()
                                    .exchangeData();
                        })
                        .counting(Reason.SYN_CHALLENGED),
                Row.of("a listener without an address also accepts the answer to a SYN challenge", script -> {
                            script.configure(setup -> setup.withListeners(List.of(new Listener(
                                    Optional.empty(),
                                    Side.CLIENTS,
                                    VIP.port(),
                                    Set.of(Protocol.TCP),
                                    Setup.PROXY,
                                    Setup.GROUP,
                                    false,
                                    false))));
                            SnatConnection forged = withPorts(script, 1);
                            forged.sendSyn();
                            forged.withClient(OTHER_CLIENT)
                                    .passChallenge()
                                    .connect()
                                    .exchangeData();
                        })
                        .counting(Reason.SYN_CHALLENGED),
                Row.of("the RST that answers a SYN challenge does not reset an earlier flow of the port", script -> {
                            SnatConnection real = withPorts(script, 1).connect();
                            script.setTargets(Role.OTHER_TARGET);
                            real.withClient(OTHER_CLIENT)
                                    .withTarget(Role.OTHER_TARGET)
                                    .sendSyn();
                            real.withTarget(Role.OTHER_TARGET).passChallenge().sendSyn();
                        })
                        .counting(Reason.SYN_CHALLENGED),
                Row.of(
                                "a new client can neither read from the port's earlier connection at the target nor send into it",
                                script -> {
                                    SnatConnection next = withPorts(script, 1);
                                    next.sendSyn();
                                    script.fromTarget(next.reply(ACK)).passed(Reason.NOT_SERVICE);
                                    script.fromClient(next.request(ACK)).dropped(Reason.BEFORE_HANDSHAKE);
                                    next.completeHandshake().exchangeData();
                                })
                        .counting(Reason.BEFORE_HANDSHAKE, Reason.NOT_SERVICE),
                Row.of("a flood takes the ports of its older flows, but not of a recent handshake", script -> {
                    SnatConnection template = withPorts(script, 8);
                    for (int port = 1; port <= 7; port++) {
                        sendSyn(template.fromPort(port), CLIENT_ISN);
                        if (port == 3) {
                            // Weir tries NAT ports at random, so it can fail when most of them are busy. To keep the
                            // test reliable, wait until the first three flows are old enough to give up their ports.
                            script.advanceTime(3);
                        }
                    }
                    script.advanceTime(3);
                    SnatConnection real = sendSyn(template.withClient(OTHER_CLIENT), CLIENT_ISN);
                    script.advanceTime(0.1);
                    for (int port = 8; port <= 9; port++) {
                        assertThat(sendSyn(template.fromPort(port), CLIENT_ISN).port())
                                .isNotEqualTo(real.port());
                    }
                    real.completeHandshake();
                }),
                Row.of("a connection that its client has reset gives up its port after a delay", script -> {
                            SnatConnection reset = withPorts(script, 1).connect();
                            reset.sendRequest(reset.request(RST));
                            SnatConnection next = reset.withClient(OTHER_CLIENT);
                            script.fromClient(next.syn()).dropped(Reason.NO_SOURCE_PORT);
                            script.advanceTime(3);
                            script.fromClient(next.syn())
                                    .ending(TARGET)
                                    .counting(Count.SYNS)
                                    .sent(next.forwarded(next.syn()));
                            next.completeHandshake().exchangeData();
                        })
                        .counting(Reason.NO_SOURCE_PORT),
                Row.of(
                        "a client that resets the port's earlier connection at the target keeps the port once",
                        script -> {
                            SnatConnection connection = sendSyn(withPorts(script, 20), CLIENT_ISN);
                            connection.sendRequest(connection.request(RST));
                            connection.sendRequest(connection.syn());
                            connection.sendRequest(connection.request(RST));
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        }),
                Row.of("a node allocates only its share of the ports, and skips listener ports", script -> {
                            script.configure(setup -> setup.with(new Listener(
                                    Optional.empty(),
                                    Side.CLIENTS,
                                    Modes.FIRST_PORT + 3,
                                    Setup.tcpAndUdp(),
                                    Setup.PROXY,
                                    Setup.GROUP,
                                    false,
                                    false)));
                            script.setModes(FullNatRows.FULL_NAT.withPorts(6).withShare(1, 2));
                            SnatConnection template = SnatConnection.defaults(script);
                            assertThat(Stream.of(1, 2)
                                            .map(port -> sendSyn(template.fromPort(port), CLIENT_ISN)
                                                    .completeHandshake()
                                                    .port()))
                                    .containsExactlyInAnyOrder(Modes.FIRST_PORT + 1, Modes.FIRST_PORT + 5);
                            script.fromClient(template.syn()).dropped(Reason.NO_SOURCE_PORT);
                        })
                        .counting(Reason.NO_SOURCE_PORT));
    }

    private static List<Row> timeWait() {
        return List.of(
                Row.of(
                                "a port in TIME-WAIT goes to a SYN with a higher sequence number, which loses its timestamp",
                                script -> {
                                    SnatConnection template = withPorts(script, 2);
                                    SnatConnection low =
                                            sendSyn(template, CLIENT_ISN).completeHandshake();
                                    SnatConnection high = sendSyn(template.withClient(OTHER_CLIENT), CLIENT_ISN)
                                            .completeHandshake();
                                    closeFromTarget(low, 0x1000_0000);
                                    closeFromTarget(high, 0x9000_0000);
                                    // Both source ports belong to connections that have just closed. They cannot be
                                    // reused yet, because a final ACK may still be in flight.
                                    script.fromClient(template.withClient(FAR_CLIENT)
                                                    .syn())
                                            .dropped(Reason.NO_SOURCE_PORT);
                                    script.advanceTime(1);
                                    for (SnatConnection inTimeWait : List.of(high, low)) {
                                        SnatConnection next = inTimeWait
                                                .withClient(FAR_CLIENT)
                                                .fromPort(inTimeWait.port());
                                        int sequence = inTimeWait == low ? 0x5000_0000 : 0xd000_0000;
                                        script.fromClient(syn(next, sequence, OPTIONS))
                                                .ending(TARGET)
                                                .counting(Count.SYNS)
                                                .sent(next.forwarded(syn(next, sequence, WITHOUT_TIMESTAMP)));
                                        script.fromClient(syn(next, sequence, OPTIONS))
                                                .sent(next.forwarded(syn(next, sequence, WITHOUT_TIMESTAMP)));
                                    }
                                })
                        .counting(Reason.NO_SOURCE_PORT),
                Row.of("a port in TIME-WAIT goes to a SYN with a lower sequence number as a last resort", script -> {
                    SnatConnection first = withPorts(script, 1).connect();
                    closeFromTarget(first, 0x5000_0000);
                    script.path().clearFlows();
                    assertThat(sendSyn(first.withClient(OTHER_CLIENT), 0x1000_0000)
                                    .port())
                            .isEqualTo(first.port());
                }),
                Row.of("a port is still in TIME-WAIT after the record of its connection is gone", script -> {
                    SnatConnection first = withPorts(script, 1).connect();
                    closeFromTarget(first, 0x1000_0000);
                    script.path().clearFlows();
                    SnatConnection next = first.withClient(OTHER_CLIENT);
                    script.fromClient(syn(next, 0x5000_0000, OPTIONS))
                            .counting(Count.SYNS)
                            .sent(next.forwarded(syn(next, 0x5000_0000, WITHOUT_TIMESTAMP)));
                }),
                Row.of(
                        "after a client has closed first, the target has no TIME-WAIT and the next SYN keeps its timestamp",
                        script -> {
                            SnatConnection first = withPorts(script, 1).connect();
                            first.sendRequest(first.request(FIN | ACK));
                            first.sendReply(
                                    first.reply(script.tcp(TARGET, CLIENT, FIN | ACK, TARGET_ISN + 1, CLIENT_ISN + 5)));
                            script.advanceTime(1);
                            SnatConnection next = first.withClient(OTHER_CLIENT);
                            script.fromClient(syn(next, 7, OPTIONS))
                                    .ending(TARGET)
                                    .counting(Count.SYNS)
                                    .sent(next.forwarded(syn(next, 7, OPTIONS)));
                        }));
    }

    /** Sends the client's SYN. Returns a copy of {@code connection} with the NAT source port that Weir allocated. */
    static SnatConnection sendSyn(SnatConnection connection, int sequence) {
        Packet syn = syn(connection, sequence, new byte[0]);
        Step step = connection.script().fromClient(syn).counting(Count.SYNS);
        SnatConnection halfOpen = connection.withSource(Modes.HOST, step.sourcePort());
        step.sent(halfOpen.forwarded(syn));
        return halfOpen;
    }

    static Packet syn(SnatConnection connection, int sequence, byte[] options) {
        return connection
                .syn()
                .with(new Tcp(connection.clientPort(), VIP.port(), SYN, sequence, 0, options, new byte[0]));
    }

    static void closeFromTarget(SnatConnection connection, int clientSequence) {
        PacketScript script = connection.script();
        connection.sendReply(
                connection.reply(script.tcp(TARGET, connection.client(), FIN | ACK, TARGET_ISN + 1, clientSequence)));
        connection.sendRequest(
                connection.request(script.tcp(connection.client(), VIP, FIN | ACK, clientSequence, TARGET_ISN + 2)));
    }
}
