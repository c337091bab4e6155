package io.weir.packet;

import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.stats.Reason.CONNECTION_UNKNOWN;
import static io.weir.stats.Reason.HELLO_REJECTED;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.weir.packet.SniTables.Outcome;
import java.util.Arrays;
import java.util.List;

/** Test cases for the options {@code :hello-timeout-ms} and {@code :when-no-name}. */
final class HelloTimeoutRows {

    private HelloTimeoutRows() {}

    static List<Row> all() {
        return List.of(
                SniFixture.row(
                        "a silent client gets the default target after its proxy's timeout", (script, connection) -> {
                            script.path().hellos().configure(500, false);
                            connection.withStream(new byte[0], OTHER_TARGET).clientHandshake();
                            connection.expectSynToTarget(
                                    connection.fireTimerAfter(0.5).countingHello(Outcome.SILENT));
                            connection.completeTargetHandshake();
                        }),
                SniFixture.row(
                        "a hello that starts just before the timeout gets time to complete", (script, connection) -> {
                            script.path().hellos().configure(30_000, true);
                            connection.clientHandshake();
                            script.runTimerAfter(29.5);
                            connection.assertAcknowledged(connection.dataSegment(0, 50), 50);
                            script.runTimerAfter(7);
                            connection.expectSynToTarget(
                                    connection.dataSegment(50, connection.stream.length), Outcome.ROUTED);
                        }),
                SniFixture.row("a silent client's keepalives are answered", (script, connection) -> {
                    connection.clientHandshake();
                    connection.assertAcknowledged(connection.dataSegment(-1, -1), 0);
                    connection.expectSynToTarget(connection.hello(), Outcome.ROUTED);
                }),
                SniFixture.row("a client still counts as silent after a PROXY header", (script, connection) -> {
                    byte[] header = ProxyHeader.v2(9);
                    connection.withStream(header, OTHER_TARGET).clientHandshake();
                    connection.assertAcknowledged(connection.hello(), header.length);
                    connection.expectSynToTarget(connection.fireTimerAfter(3).countingHello(Outcome.SILENT));
                    connection.expectReplay(
                            script.fromTarget(connection.synAck()), connection.replayedSegments(header.length));
                    connection.acknowledgeReplay();
                }),
                SniFixture.row(
                        "with :reject a silent client is reset, and again if its hello still comes",
                        (script, connection) -> {
                            script.path().hellos().configure(30_000, true);
                            connection.withStream(new byte[0], OTHER_TARGET).clientHandshake();
                            connection
                                    .fireTimerAfter(30)
                                    .countingHello(Outcome.SILENT)
                                    .replied(HELLO_REJECTED, connection.reset());
                            connection.withStream(ClientHello.of(SniFixture.NAME), TARGET);
                            script.fromClient(connection.hello()).replied(CONNECTION_UNKNOWN, connection.reset());
                            script.runTimerAfter(60);
                        },
                        HELLO_REJECTED,
                        CONNECTION_UNKNOWN),
                SniFixture.row(
                        "with :reject half a hello is reset, and so are a malformed one and another protocol",
                        (script, connection) -> {
                            script.path().hellos().configure(30_000, true);
                            connection
                                    .withStream(Arrays.copyOf(connection.stream, 60), OTHER_TARGET)
                                    .clientHandshake();
                            connection.assertAcknowledged(connection.hello(), 60);
                            connection
                                    .fireTimerAfter(37)
                                    .countingHello(Outcome.INCOMPLETE)
                                    .replied(HELLO_REJECTED, connection.reset());
                            assertRejected(script, connection, ClientHello.of(""), Outcome.UNREADABLE);
                            assertRejected(script, connection, "GET /".getBytes(ISO_8859_1), Outcome.NOT_TLS);
                        },
                        HELLO_REJECTED),
                SniFixture.row(
                        "with :reject a hello that was read is served, with any name or none", (script, connection) -> {
                            script.path().hellos().configure(30_000, true);
                            connection
                                    .withStream(ClientHello.of("example.net"), OTHER_TARGET)
                                    .connect(Outcome.UNKNOWN_NAME);
                            connection
                                    .next()
                                    .withStream(ClientHello.records(ClientHello.message(), 999), OTHER_TARGET)
                                    .connect(Outcome.NO_NAME);
                        }));
    }

    private static void assertRejected(PacketScript script, SniConnection connection, byte[] stream, Outcome outcome) {
        connection.port++;
        connection.withStream(stream, OTHER_TARGET).clientHandshake();
        script.fromClient(connection.hello()).countingHello(outcome).replied(HELLO_REJECTED, connection.reset());
    }
}
