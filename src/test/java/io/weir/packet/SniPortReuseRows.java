package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.stats.Reason.HELLO_DROPPED;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Counters.Count;
import io.weir.packet.SniTables.Outcome;
import io.weir.stats.Reason;
import java.util.List;
import java.util.stream.Stream;

/**
 * Test cases in which a client of an SNI listener reconnects from the same address and port. The new connection may
 * replace the old one only after it has completed its handshake. This rule keeps spoofed packets from breaking the old
 * connection.
 */
final class SniPortReuseRows {

    private SniPortReuseRows() {}

    static List<Row> all() {
        return Stream.of(reuse(), afterDeletion(), spoofing())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> reuse() {
        return List.of(
                SniFixture.row(
                        "a port is used again for another name while its flow closes",
                        (script, connection) -> {
                            connection.connect();
                            close(connection);
                            SniConnection next =
                                    connection.successor().withStream(ClientHello.of("a.example.com"), THIRD_TARGET);
                            next.requestCookie();
                            connection.sendRequest(connection.dataSegment(0, 0));
                            script.fromClient(next.dataSegment(50, 60)).dropped(HELLO_DROPPED);
                            next.expectSynToTarget(script.fromClient(next.hello())
                                    .countingHello(Outcome.ROUTED)
                                    .ending(TARGET));
                            next.completeTargetHandshake();
                        },
                        HELLO_DROPPED),
                SniFixture.row(
                        "a verified handshake ends an established flow, also at its target", (script, connection) -> {
                            connection.connect();
                            SniConnection next = connection.successor();
                            next.requestCookie();
                            script.fromClient(next.dataSegment(0, 0))
                                    .ending(TARGET)
                                    .dropped(HELLO_TAKEN);
                            assertReplaces(script, next, connection);
                        }),
                SniFixture.row("a verified handshake ends a replicated flow", (script, connection) -> {
                    SpliceRows.addReplica(script, connection);
                    SniConnection next = connection.successor();
                    next.clientHandshake();
                    assertReplaces(script, next, connection);
                    assertThat(script.path().tables().read().replicas()).isEmpty();
                }),
                SniFixture.row(
                        "a verified handshake ends a replicated flow that was promoted after the SYN",
                        (script, connection) -> {
                            SpliceRows.addReplica(script, connection);
                            SniConnection next = connection.successor();
                            next.requestCookie();
                            connection.sendReply(
                                    script.fromTarget(connection.response()).promoting(TARGET), connection.response());
                            script.fromClient(next.dataSegment(0, 0))
                                    .ending(TARGET)
                                    .dropped(HELLO_TAKEN);
                            assertReplaces(script, next, connection);
                        },
                        Reason.PROMOTED),
                SniFixture.row(
                        "a verified handshake ends a flow that did not fit in the table",
                        (script, connection) -> {
                            SpliceRows.connectWithFullTable(script, connection);
                            script.configure(setup -> setup.withMaxFlows(Row.DEFAULT_CAPACITY));
                            SniConnection next = connection.successor();
                            next.clientHandshake();
                            assertReplaces(script, next, connection);
                        },
                        Reason.TABLE_FULL),
                SniFixture.row(
                        "a verified handshake replaces a pending hello and all its bytes", (script, connection) -> {
                            connection
                                    .withStream(ClientHello.of("a-longer-name.example.com"), THIRD_TARGET)
                                    .clientHandshake();
                            connection.assertAcknowledged(
                                    connection.dataSegment(0, connection.stream.length - 1),
                                    connection.stream.length - 1);
                            SniConnection next = connection.successor();
                            next.requestCookie();
                            next.expectSynToTarget(script.fromClient(next.hello())
                                    .countingHello(Outcome.ROUTED)
                                    .countingHello(Outcome.ABANDONED));
                            next.completeTargetHandshake();
                        }),
                SniFixture.row(
                        "after the last SNI route is removed, a plain connection replaces a spliced one",
                        (script, connection) -> {
                            connection.connect();
                            script.configure(setup -> setup.withSniRoutes().withTargets(Setup.GROUP, TARGET));
                            close(connection);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            script.sendReply(script.synAck(TARGET, CLIENT));
                            Packet ack = script.tcp(CLIENT, VIP, ACK);
                            connection
                                    .expectEstablished(script.fromClient(ack))
                                    .ending(TARGET)
                                    .sent(script.forwarded(ack));
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                        }));
    }

    private static List<Row> afterDeletion() {
        return List.of(
                SniFixture.row(
                        "a deleted connection is reset even if its segment seems to carry a valid SYN cookie",
                        (script, connection) -> {
                            connectAndDelete(script, connection);
                            // After 256 bytes from the server, the acknowledgment number has the cookie's low byte.
                            connection.cookie += 256;
                            int sent = connection.stream.length;
                            script.fromClient(connection.segment(ACK, sent, sent))
                                    .injecting(List.of(connection.segment(RST | ACK, sent, sent)))
                                    .replied(Reason.ENDED, connection.reset());
                        },
                        Reason.ENDED),
                SniFixture.row(
                        "an early segment does not reset a new connection from the port of a long deleted one",
                        (script, connection) -> {
                            connectAndDelete(script, connection);
                            script.advanceTime(21);
                            SniConnection next = connection.successor();
                            next.requestCookie();
                            script.fromClient(next.dataSegment(50, 60)).dropped(HELLO_DROPPED);
                        },
                        HELLO_DROPPED));
    }

    private static void connectAndDelete(PacketScript script, SniConnection connection) {
        connection.connect();
        script.path().tables().end(script.key(Role.CLIENT, Role.VIP, Transport.TCP));
        script.path().invalidateCounters();
    }

    private static List<Row> spoofing() {
        return List.of(
                SniFixture.row("a forged SYN, ACK and RST leave a spliced flow alone", (script, connection) -> {
                    connection.connect();
                    SniConnection spoofed = connection.successor();
                    spoofed.requestCookie();
                    spoofed.cookie += 1 << 30;
                    connection.sendRequest(spoofed.hello());
                    connection.sendRequest(spoofed.segment(RST, 0, 0));
                    script.advanceTime(Setup.CLOSING_SECONDS + 1);
                    connection.exchangeData();
                    assertThat(script.path().tables().count(Tables.State.ESTABLISHED))
                            .isOne();
                }),
                SniFixture.row(
                        "a forged SYN, ACK and RST leave a hello alone at each of its stages",
                        (script, connection) -> {
                            connection.clientHandshake();
                            connection.assertAcknowledged(connection.dataSegment(0, 50), 50);
                            assertSpoofedPacketsDropped(script, connection, ACK, FIN | ACK, RST);
                            connection.expectSynToTarget(
                                    connection.dataSegment(50, connection.stream.length), Outcome.ROUTED);
                            assertSpoofedPacketsDropped(script, connection, ACK, FIN | ACK, RST);
                            connection.expectReplay(
                                    script.fromTarget(connection.synAck()),
                                    connection.replayedSegments(connection.offeredMss));
                            assertSpoofedPacketsDropped(script, connection, RST);
                            connection.acknowledgeReplay();
                        },
                        HELLO_DROPPED),
                SniFixture.row(
                        "a forged SYN causes no packet loss on a half-closed connection", (script, connection) -> {
                            connection.connect();
                            connection.sendReply(connection.targetPacket(FIN | ACK, 0, 50, 0));
                            script.path().hellos().clear();
                            connection.successor().requestCookie();
                            connection.sendRequest(connection.dataSegment(50, 60));
                        }),
                SniFixture.row(
                        "late copies of a connection's own SYN and hello do not restart it", (script, connection) -> {
                            connection.connect();
                            connection.requestCookie();
                            script.path().hellos().clear();
                            connection.sendRequest(connection.hello());
                            connection.exchangeData();
                        }));
    }

    static void close(SniConnection connection) {
        connection.sendRequest(connection.segment(FIN | ACK, connection.stream.length, connection.stream.length));
        connection.sendReply(connection.targetPacket(FIN | ACK, 0, connection.stream.length + 1, 0));
    }

    /** Asserts that a new connection replaces an old connection from the same client port. */
    private static void assertReplaces(PacketScript script, SniConnection next, SniConnection previous) {
        next.expectSynToTarget(next.hello(), Outcome.ROUTED);
        // The target still has the old socket, so it answers the new SYN with a challenge ACK (RFC 5961).
        Packet challenge = previous.targetPacket(ACK, 99, 500, 0);
        // Weir must close that old socket with an RST.
        script.fromTarget(challenge).replied(HELLO_TAKEN, RejectRows.reset(challenge, RST, previous.isn + 501, 0));
        // Weir must then retransmit the SYN, which the target can now accept.
        Packet wakeup = next.replayedSegment(next.stream.length, next.stream.length);
        script.runTimerAfter(0, wakeup);
        script.fromClient(wakeup).sent(script.forwarded(next.synToTarget()));
        next.completeTargetHandshake();
    }

    private static void assertSpoofedPacketsDropped(PacketScript script, SniConnection connection, int... flagSets) {
        SniConnection spoofed = connection.successor();
        spoofed.requestCookie();
        spoofed.cookie += 1 << 30;
        for (int flags : flagSets) {
            script.fromClient(spoofed.segment(flags, 0, 0)).dropped(HELLO_DROPPED);
        }
    }
}
