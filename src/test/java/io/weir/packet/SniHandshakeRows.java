package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.stats.Reason.CONNECTION_UNKNOWN;
import static io.weir.stats.Reason.HELLO_DROPPED;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Cidr;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.packet.Counters.Count;
import io.weir.packet.SniTables.Outcome;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Test cases for the handshake with the target, which starts once the data path has read the TLS ClientHello. They
 * cover the target's answers, lost packets, refused connections and limits.
 */
final class SniHandshakeRows {

    private SniHandshakeRows() {}

    static List<Row> all() {
        return Stream.of(targetReplies(), losses(), refusals(), limits())
                .flatMap(List::stream)
                .toList();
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

    private static List<Row> refusals() {
        return List.of(
                SniFixture.row(
                        "the SYN to a silent target backs off, and finally each client packet gets a reset",
                        (script, connection) -> {
                            connection.expectSynToTarget();
                            for (int delaySec = 1; delaySec <= 8; delaySec *= 2) {
                                connection.fireTimerAfter(delaySec).sent(script.forwarded(connection.synToTarget()));
                            }
                            connection.fireTimerAfter(15.25).replied(Reason.TARGET_SILENT, connection.reset());
                            assertFlowIsGone(script, connection);
                        },
                        Reason.TARGET_SILENT,
                        CONNECTION_UNKNOWN),
                SniFixture.row(
                        "the client is reset if its target never acknowledges the replay",
                        (script, connection) -> {
                            connection.sendSplitHello(50);
                            script.advanceTime(Setup.SYN_SECONDS + 1);
                            script.fromClient(connection.dataSegment(50, 60))
                                    .replied(Reason.TARGET_SILENT, connection.reset());
                            script.runTimerAfter(60);
                        },
                        Reason.TARGET_SILENT),
                SniFixture.row(
                        "a flow whose PROXY header is never acknowledged times out when its client is reset",
                        (script, connection) -> {
                            assertProxyHeaderSent(script, connection);
                            script.advanceTime(Setup.SYN_SECONDS + 1);
                            assertThat(script.halfOpen(CLIENT, VIP, Transport.TCP))
                                    .as("the flow, which outlasts the handshake timeout once its header is sent")
                                    .isPresent();
                            script.fromClient(connection.hello()).replied(Reason.TARGET_SILENT, connection.reset());
                            assertFlowIsGone(script, connection);
                        },
                        Reason.TARGET_SILENT,
                        CONNECTION_UNKNOWN),
                SniFixture.row(
                        "a client's RST reaches the target during the target's handshake", (script, connection) -> {
                            connection.expectSynToTarget();
                            connection.sendRequest(
                                    connection.segment(RST, connection.stream.length, connection.stream.length));
                            assertThat(script.halfOpen(CLIENT, VIP, Transport.TCP))
                                    .isEmpty();
                            script.runTimerAfter(60);
                        }),
                SniFixture.row(
                        "a name without a target waits for one, and never gets another tenant's",
                        (script, connection) -> {
                            script.configure(setup -> setup.withTargets(SniFixture.EXACT_GROUP));
                            connection.clientHandshake();
                            script.fromClient(connection.hello())
                                    .countingHello(Outcome.ROUTED)
                                    .dropped(Reason.NO_TARGET);
                            script.configure(SniFixture::addRoutes);
                            connection.expectSynToTarget(connection.fireTimerAfter(1));
                            connection.completeTargetHandshake();
                        },
                        Reason.NO_TARGET),
                SniFixture.row(
                        "with :reject a client whose name has no target is reset, while other names are served",
                        (script, connection) -> {
                            RejectRows.rejectAll(script);
                            connection.next().connect();
                            script.configure(
                                    setup -> SniFixture.addRoutes(setup).withTargets(SniFixture.EXACT_GROUP));
                            connection.clientHandshake();
                            script.fromClient(connection.hello())
                                    .countingHello(Outcome.ROUTED)
                                    .rejected(connection.reset());
                            script.runTimerAfter(60);
                        },
                        Reason.REJECTED));
    }

    /**
     * Opens a connection through a listener that uses the PROXY protocol. Checks that the target receives the PROXY
     * header, followed by the ClientHello.
     */
    private static void assertProxyHeaderSent(PacketScript script, SniConnection connection) {
        byte[] header = ProxyProtocolRows.ProxiedConnection.v2(script).header();
        connection.clientHandshake();
        Step hello = script.fromClient(connection.hello()).countingHello(Outcome.ROUTED);
        // Build the expected packets. Weir prepends a PROXY header, so the sequence numbers start that many bytes
        // earlier.
        SniConnection shifted =
                new SniConnection(script).withStream(ClientHello.join(header, connection.stream), TARGET);
        shifted.isn -= header.length;
        shifted.cookie = connection.cookie;
        shifted.expectSynToTarget(hello);
        Packet replay = connection.replayedSegment(0, connection.stream.length);
        script.fromTarget(shifted.synAck()).injecting(List.of(replay)).dropped(HELLO_TAKEN);
        shifted.sendRequest(script.fromClient(replay), shifted.replayedSegment(0, shifted.stream.length));
    }

    private static List<Row> limits() {
        return List.of(
                SniFixture.row(
                        "a client that is denied after its TCP handshake keeps its connection",
                        (script, connection) -> {
                            connection.clientHandshake();
                            script.setPooling(Pooling.NONE.withAccess(
                                    Map.of(new Cidr(Role.CLIENT.address(script.family()), 0), false)));
                            connection.expectSynToTarget(connection.hello(), Outcome.ROUTED);
                            connection.completeTargetHandshake();
                            script.fromClient(connection.next().syn()).dropped(Reason.DENIED);
                        },
                        Reason.DENIED),
                SniFixture.row(
                        "only a verified client uses up its rate limit, and gets no cookie beyond it",
                        (script, connection) -> {
                            script.configure(setup -> setup.withLimits(RateLimits.ofSources(new Rate(1, 1))));
                            connection.next().requestCookie();
                            connection.connect();
                            script.fromClient(connection.next().syn()).dropped(Reason.SOURCE_LIMITED);
                            script.advanceTime(1);
                            connection.next().connect();
                        },
                        Reason.SOURCE_LIMITED),
                SniFixture.row(
                        "a hello waits while its target's rate limit is exceeded",
                        (script, connection) -> {
                            script.configure(setup -> setup.withLimits(RateLimits.ofTargets(new Rate(1, 1))));
                            connection.next().connect();
                            connection.clientHandshake();
                            script.fromClient(connection.hello())
                                    .countingHello(Outcome.ROUTED)
                                    .dropped(Reason.TARGET_LIMITED);
                            connection.expectSynToTarget(connection.fireTimerAfter(1));
                            connection.completeTargetHandshake();
                        },
                        Reason.TARGET_LIMITED),
                SniFixture.row(
                        "a handshake rate limit delays the target's SYN-ACK",
                        (script, connection) -> {
                            script.configure(setup ->
                                    setup.withLimits(RateLimits.ofTargets(new Rate(1, 1, Rate.Count.HANDSHAKES))));
                            connection.expectSynToTarget();
                            connection.next().connect();
                            script.fromTarget(connection.synAck()).dropped(Reason.TARGET_LIMITED);
                            script.advanceTime(1);
                            connection.completeTargetHandshake();
                        },
                        Reason.TARGET_LIMITED));
    }

    private static void assertFlowIsGone(PacketScript script, SniConnection connection) {
        assertThat(script.halfOpen(CLIENT, VIP, Transport.TCP))
                .as("the flow, for which a drain would wait")
                .isEmpty();
        script.fromClient(connection.hello()).replied(CONNECTION_UNKNOWN, connection.reset());
        script.runTimerAfter(60);
    }
}
