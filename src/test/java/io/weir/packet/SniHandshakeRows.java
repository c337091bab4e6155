package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.stats.Reason.HELLO_DROPPED;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Counters.Count;
import io.weir.packet.SniTables.Outcome;
import io.weir.stats.Reason;
import java.util.List;
import java.util.stream.Stream;

/**
 * Test cases for the handshake with the target, which starts once the data path has read the TLS ClientHello. They
 * cover the target's answers and lost packets.
 */
final class SniHandshakeRows {

    private SniHandshakeRows() {}

    static List<Row> all() {
        return Stream.concat(targetReplies().stream(), losses().stream()).toList();
    }

    private static List<Row> targetReplies() {
        return Stream.of(
                        SniFixture.atAllHooks(
                                "the target's SYN-ACK triggers the replay of the hello and of later data",
                                (script, connection) -> {
                                    int helloLength = connection.stream.length;
                                    connection.expectSynToTarget();
                                    connection.stream =
                                            ClientHello.join(connection.stream, ClientHello.randomBytes(1400));
                                    script.fromClient(connection.dataSegment(helloLength, helloLength + 1400))
                                            .dropped(HELLO_TAKEN);
                                    connection.completeTargetHandshake();
                                    assertThat(script.path().hellos().pending()).isEmpty();
                                }),
                        SniFixture.atAllHooks(
                                "bytes that Weir acknowledged are resent until the target has them all",
                                (script, connection) -> {
                                    connection
                                            .withStream(ClientHello.ofLength(1801), TARGET)
                                            .sendSplitHello(1400);
                                    connection.expectReplay(
                                            script.fromTarget(connection.synAck()),
                                            connection.replayedSegments(connection.offeredMss));
                                    connection.sendReply(connection.targetPacket(ACK, 0, 1399, 0));
                                    connection.expectReplay(
                                            connection.fireTimerAfter(0.2),
                                            connection.replayedSegments(script.isV4() ? 536 : 1220));
                                    connection.expectReplay(
                                            connection.fireTimerAfter(0.4),
                                            connection.replayedSegments(script.isV4() ? 536 : 1220));
                                    Packet ack = connection.targetPacket(ACK, 0, 1400, 0);
                                    connection.sendReply(connection.expectEstablished(script.fromTarget(ack)), ack);
                                    script.runTimerAfter(60);
                                }),
                        SniFixture.atAllHooks(
                                "a SYN-ACK that is sent again reaches the client, which acknowledges it",
                                (script, connection) -> {
                                    connection.connect();
                                    connection.sendReply(connection.synAck());
                                    connection.exchangeData();
                                }),
                        SniFixture.atAllHooks(
                                "a target's RST for another SYN is ignored",
                                (script, connection) -> {
                                    connection.expectSynToTarget();
                                    script.fromTarget(connection.targetPacket(RST | ACK, 0, 1, 0))
                                            .dropped(HELLO_DROPPED);
                                    connection.completeTargetHandshake();
                                },
                                HELLO_DROPPED),
                        SniFixture.atAllHooks(
                                "a target in TIME-WAIT that answers the SYN by an ACK is reset and gets the SYN again",
                                (script, connection) -> {
                                    connection.expectSynToTarget();
                                    Packet ack = connection.targetPacket(ACK, 99, 500, 0);
                                    script.fromTarget(ack)
                                            .replied(HELLO_TAKEN, RejectRows.reset(ack, RST, connection.isn + 501, 0));
                                    Packet wakeup = connection.replayedSegment(
                                            connection.stream.length, connection.stream.length);
                                    script.runTimerAfter(0, wakeup);
                                    script.fromClient(wakeup).sent(script.forwarded(connection.synToTarget()));
                                    connection.completeTargetHandshake();
                                }),
                        List.of(SniFixture.row(
                                "a stray target ACK passes if the client has a direct connection from that port",
                                (script, connection) -> {
                                    script.injectAt(
                                                    Hook.INGRESS,
                                                    Side.CLIENTS,
                                                    script.tcp(CLIENT, TARGET, ACK)
                                                            .frame())
                                            .passed(Reason.NOT_SERVICE);
                                    connection.expectSynToTarget();
                                    script.fromTarget(connection.targetPacket(ACK, 99, 500, 0))
                                            .passed(Reason.NOT_SERVICE);
                                    connection.completeTargetHandshake();
                                },
                                Reason.NOT_SERVICE)),
                        SniFixture.atAllHooks("a SYN-ACK for another SYN is reset", (script, connection) -> {
                            connection.expectSynToTarget();
                            Packet stale = connection.targetPacket(SYN | ACK, -1, 500, 0);
                            script.fromTarget(stale)
                                    .replied(HELLO_TAKEN, RejectRows.reset(stale, RST, connection.isn + 501, 0));
                            connection.completeTargetHandshake();
                        }),
                        SniFixture.atAllHooks(
                                "a target's refusal reaches the client with exactly the sequence number that it expects",
                                (script, connection) -> {
                                    connection.next().connect();
                                    connection.expectSynToTarget();
                                    connection.targetIsn = -1;
                                    connection.targetWindow = 0;
                                    Packet refusal = connection.targetPacket(RST | ACK, 0, 0, 0);
                                    connection.sendReply(
                                            script.fromTarget(refusal).counting(Count.HANDSHAKE_RESETS), refusal);
                                    assertThat(script.halfOpen(CLIENT, VIP, Transport.TCP))
                                            .isEmpty();
                                    script.runTimerAfter(60);
                                }),
                        SniFixture.atAllHooks("replays stop when the target resets", (script, connection) -> {
                            connection.sendSplitHello(50);
                            Packet reset = connection.targetPacket(RST, 0, 0, 0);
                            connection.sendReply(
                                    connection
                                            .expectEstablished(script.fromTarget(reset))
                                            .counting(Count.EARLY_RESETS),
                                    reset);
                            script.runTimerAfter(60);
                        }),
                        SniFixture.atAllHooks(
                                "a target's small MSS is reported to this client and offered to the next",
                                (script, connection) -> {
                                    connection.targetOptions = new SynOptions(1300, true, 7);
                                    connection
                                            .withStream(ClientHello.ofLength(1400), TARGET)
                                            .expectSynToTarget();
                                    Packet quotedPacket = connection
                                            .clientPacket(ACK, 0, connection.cookie + 1, 0, new byte[0], new byte[0])
                                            .withIdentification(0);
                                    connection
                                            .expectEstablished(script.fromTarget(connection.synAck()))
                                            .injecting(connection.replayedSegments(1300))
                                            .replied(
                                                    HELLO_TAKEN,
                                                    script.isV4()
                                                            ? RejectRows.icmpError(quotedPacket, 3, 4, 1340)
                                                            : RejectRows.icmpError(quotedPacket, 2, 0, 1360));
                                    SniConnection nextConnection = connection.next();
                                    nextConnection.offeredMss = 1300;
                                    nextConnection.requestCookie();
                                }))
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> losses() {
        return List.of(
                SniFixture.row(
                        "a hello replaces a lost ACK, but a later segment does not",
                        (script, connection) -> {
                            connection.requestCookie();
                            script.fromClient(connection.dataSegment(50, 60)).dropped(HELLO_DROPPED);
                            connection.expectSynToTarget(connection.hello(), Outcome.ROUTED);
                            connection.completeTargetHandshake();
                        },
                        HELLO_DROPPED),
                SniFixture.row(
                        "data after seven gaps is buffered, and data after an eighth must be retransmitted",
                        (script, connection) -> {
                            connection.clientHandshake();
                            for (int offset = 10; offset <= 70; offset += 10) {
                                connection.assertAcknowledged(connection.dataSegment(offset, offset + 5), 0);
                            }
                            script.fromClient(connection.dataSegment(80, 85)).dropped(HELLO_DROPPED);
                            connection.assertAcknowledged(connection.dataSegment(0, 20), 25);
                            connection.assertAcknowledged(connection.dataSegment(22, 80), 80);
                        },
                        HELLO_DROPPED),
                SniFixture.row(
                        "the target gets the name that was read, even if the client retransmits other bytes",
                        (script, connection) -> {
                            connection.expectSynToTarget();
                            script.fromClient(connection
                                            .withStream(ClientHello.of("evil.example.com"), TARGET)
                                            .hello())
                                    .dropped(HELLO_TAKEN);
                            connection
                                    .withStream(ClientHello.of(SniFixture.NAME), TARGET)
                                    .completeTargetHandshake();
                        }),
                SniFixture.row(
                        "without the timer, the client's retransmission repeats the SYN, to another target if the first is gone",
                        (script, connection) -> {
                            connection.expectSynToTarget();
                            script.configure(setup -> setup.withTargets(SniFixture.EXACT_GROUP, THIRD_TARGET)
                                    .withholding(false, TARGET));
                            script.advanceTime(1);
                            connection.target = THIRD_TARGET;
                            connection.expectSynToTarget(script.fromClient(connection.hello()));
                            connection.completeTargetHandshake();
                        }),
                SniFixture.row(
                        "a FIN that passes during the replay counts when the target closes", (script, connection) -> {
                            connection.sendSplitHello(50);
                            connection.sendRequest(
                                    connection.segment(FIN | ACK, connection.stream.length, connection.stream.length));
                            Packet fin = connection.targetPacket(FIN | ACK, 0, connection.stream.length + 1, 0);
                            connection.sendReply(connection.expectEstablished(script.fromTarget(fin)), fin);
                            assertThat(script.path().tables().count(Tables.State.CLOSING))
                                    .isOne();
                        }),
                SniFixture.row("a target that has closed its side still gets the replay", (script, connection) -> {
                    connection.sendSplitHello(50);
                    connection.sendReply(connection.targetPacket(FIN | ACK, 0, 0, 0));
                    connection.expectReplay(connection.fireTimerAfter(0.2), connection.replayedSegments(536));
                    connection.sendRequest(
                            connection.segment(FIN | ACK, connection.stream.length, connection.stream.length));
                    connection.acknowledgeReplay();
                    assertThat(script.path().tables().count(Tables.State.CLOSING))
                            .isOne();
                }),
                SniFixture.row(
                        "a hello that was evicted after its SYN restarts with the client's retransmission",
                        (script, connection) -> {
                            connection.expectSynToTarget();
                            script.path().hellos().clear();
                            script.fromTarget(connection.synAck()).dropped(HELLO_DROPPED);
                            connection.expectSynToTarget(connection.hello(), Outcome.ROUTED);
                            connection.completeTargetHandshake();
                        },
                        HELLO_DROPPED),
                SniFixture.row("evicting a hello after the target's answer does no harm", (script, connection) -> {
                    connection.sendSplitHello(50);
                    script.path().hellos().clear();
                    connection.acknowledgeReplay();
                }));
    }
}
