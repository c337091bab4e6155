package io.weir.packet;

import static io.weir.packet.Role.TARGET;
import static io.weir.packet.SynOptions.ABSENT;
import static io.weir.packet.Transport.ACK;
import static io.weir.stats.Reason.HELLO_TAKEN;

import java.util.List;
import java.util.Map;

/**
 * Test cases for TCP options on connections that are routed by SNI. The data path does one handshake with the client
 * and another with the target, and then joins the two connections. So both handshakes must agree on options such as
 * SACK.
 */
final class SniTcpOptionRows {

    /** SYN-ACK options with only an MSS. Linux sends these with a SYN cookie if the SYN had no timestamps. */
    private static final SynOptions SYN_COOKIE_OPTIONS = new SynOptions(1460, false, ABSENT);

    private SniTcpOptionRows() {}

    static List<Row> all() {
        return List.of(
                SniFixture.row("once a target has declined SACK, neither end is offered it", (script, connection) -> {
                    connection.targetOptions = SYN_COOKIE_OPTIONS;
                    connection.connect();
                    SniConnection next = connection.next();
                    next.isSackOffered = false;
                    next.connect();
                }),
                SniFixture.row("SACK is offered again a day after a target's last SYN cookie", (script, connection) -> {
                    connection.targetOptions = SYN_COOKIE_OPTIONS;
                    connection.connect();
                    connection.isSackOffered = false;
                    for (SynOptions synAckOptions : List.of(SYN_COOKIE_OPTIONS, new SynOptions(1460, false, 7))) {
                        script.path().hellos().ageSackByDays(0.6);
                        connection.port++;
                        connection.targetOptions = synAckOptions;
                        connection.connect();
                    }
                    script.path().hellos().ageSackByDays(0.6);
                    connection.next().requestCookie();
                }),
                SniFixture.row("a client without SACK does not disable it for other clients", (script, connection) -> {
                    connection.options = new SynOptions(1460, false, 7);
                    connection.targetOptions = SYN_COOKIE_OPTIONS;
                    connection.connect();
                    connection.next().connect();
                }),
                SniFixture.row("a target is offered the client's exact MSS", (script, connection) -> {
                    for (int mss : new int[] {88, 511, 512, 1152, 1380, 1452, 8960}) {
                        connection.port++;
                        connection.options = new SynOptions(mss, true, 7);
                        connection.expectSynToTarget();
                    }
                }),
                SniFixture.row(
                        "a target is offered a slightly smaller MSS if a flood has evicted the exact one",
                        (script, connection) -> Map.of(
                                        511, 48, 512, 512, 536, 512, 1152, 1140, 1220, 1220, 1360, 1340, 1452, 1440,
                                        8960, 1460)
                                .forEach((clientMss, expectedMss) -> {
                                    connection.port++;
                                    connection.options = new SynOptions(clientMss, true, 7);
                                    connection.requestCookie();
                                    script.path().hellos().clearMssCache();
                                    connection.options = new SynOptions(expectedMss, true, 7);
                                    connection.expectSynToTarget();
                                })),
                SniFixture.row(
                        "a target that echoes a client's small MSS does not lower it for other clients",
                        (script, connection) -> {
                            connection.options = new SynOptions(512, true, 7);
                            connection.targetOptions = connection.options;
                            connection
                                    .withStream(ClientHello.ofLength(1400), TARGET)
                                    .expectSynToTarget();
                            connection.expectReplay(
                                    connection.expectEstablished(script.fromTarget(connection.synAck())),
                                    connection.replayedSegments(512));
                            connection.next().connect();
                        }),
                SniFixture.row(
                        "a target's MSS below 536 holds for each replay and for later clients",
                        (script, connection) -> {
                            connection.targetOptions = new SynOptions(512, true, 7);
                            connection
                                    .withStream(ClientHello.ofLength(1400), TARGET)
                                    .clientHandshake();
                            connection.assertAcknowledged(connection.dataSegment(0, 50), 50);
                            connection.expectSynToTarget(connection.dataSegment(50, 1400), SniTables.Outcome.ROUTED);
                            Packet quoted = connection
                                    .clientPacket(ACK, 50, connection.cookie + 1, 0, new byte[0], new byte[0])
                                    .withIdentification(0);
                            script.fromTarget(connection.synAck())
                                    .injecting(connection.replayedSegments(512))
                                    .replied(
                                            HELLO_TAKEN,
                                            script.isV4()
                                                    ? RejectRows.icmpError(quoted, 3, 4, 552)
                                                    : RejectRows.icmpError(quoted, 2, 0, 572));
                            connection.expectReplay(connection.fireTimerAfter(0.2), connection.replayedSegments(512));
                            SniConnection next = connection.next();
                            next.offeredMss = 512;
                            next.requestCookie();
                        }));
    }
}
