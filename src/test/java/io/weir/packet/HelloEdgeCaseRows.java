package io.weir.packet;

import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.SYN;
import static io.weir.stats.Reason.CONNECTION_UNKNOWN;
import static io.weir.stats.Reason.HELLO_DROPPED;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static io.weir.stats.Reason.SYN_ANSWERED;

import io.weir.model.IpAddress;
import io.weir.packet.Counters.Count;
import io.weir.packet.SniTables.Outcome;
import io.weir.stats.Reason;
import java.util.List;

/** Test cases for SNI routing when the handshake or the ClientHello arrives in unusual packets. */
final class HelloEdgeCaseRows {

    private static final int ECN_SETUP = 0xc0;

    private HelloEdgeCaseRows() {}

    static List<Row> all() {
        return List.of(
                SniFixture.row("neither ECN nor data with the SYN are accepted", (script, connection) -> {
                    connection.requestCookie(connection.clientPacket(
                            SYN | ECN_SETUP, -1, 0, 1000, connection.options.unalignedBytes(), connection.stream));
                    connection.expectSynToTarget(connection.hello(), Outcome.ROUTED);
                    connection.completeTargetHandshake();
                }),
                SniFixture.row("malformed options of a SYN are ignored", (script, connection) -> {
                            connection.options = new SynOptions(SynOptions.ABSENT, false, SynOptions.ABSENT);
                            for (byte[] malformedOptions : new byte[][] {
                                {9, 0, 4, 2}, {9, 1, 4, 2}, {0, 3, 3, 7}, {1, 1, 3, 3}, {3, 4, 7, 7}, {1, 2, 4, 5}
                            }) {
                                connection.port++;
                                connection.requestCookie(
                                        connection.clientPacket(SYN, -1, 0, 1000, malformedOptions, new byte[] {7}));
                                connection.expectSynToTarget(connection.hello(), Outcome.ROUTED);
                            }
                        })
                        .counting(SYN_ANSWERED),
                SniFixture.row(
                        "a hello is read behind IP options, and without the padding of its frame",
                        (script, connection) -> {
                            connection.requestCookie(RejectRows.withIpOptions(connection.syn()));
                            script.injectAt(
                                            script.hook(),
                                            Side.CLIENTS,
                                            ClientHello.join(
                                                    connection.dataSegment(0, 0).frame(), new byte[6]))
                                    .dropped(HELLO_TAKEN);
                            connection.expectSynToTarget(RejectRows.withIpOptions(connection.hello()), Outcome.ROUTED);
                            connection.completeTargetHandshake();
                        }),
                SniFixture.row(
                        "a SYN, hello or SYN-ACK with a bad checksum is rejected, because no end could detect it later",
                        (script, connection) -> {
                            script.injectAt(script.hook(), Side.CLIENTS, corrupted(connection.syn()))
                                    .dropped(HELLO_DROPPED);
                            connection.clientHandshake();
                            script.injectAt(script.hook(), Side.CLIENTS, corrupted(connection.hello()))
                                    .dropped(HELLO_DROPPED);
                            connection.expectSynToTarget(connection.hello(), Outcome.ROUTED);
                            script.injectAt(script.hook(), Side.SERVERS, corrupted(connection.synAck()))
                                    .dropped(HELLO_DROPPED);
                            connection.completeTargetHandshake();
                        },
                        HELLO_DROPPED),
                SniFixture.row(
                                "a hello in a GRO packet is read at once, and replayed with the target's MSS",
                                (script, connection) -> {
                                    connection
                                            .withStream(ClientHello.ofLength(3333), TARGET)
                                            .clientHandshake();
                                    connection.expectSynToTarget(script.injectAt(
                                                    Hook.INGRESS,
                                                    Side.CLIENTS,
                                                    connection.hello().frame(),
                                                    1400)
                                            .countingHello(Outcome.ROUTED));
                                    connection.completeTargetHandshake();
                                })
                        .at(Hook.INGRESS),
                SniFixture.row(
                        "the first fragment of a hello is acknowledged, so that the rest is retransmitted",
                        (script, connection) -> {
                            connection.clientHandshake();
                            List<Packet> fragments = connection
                                    .segment(ACK | FIN, 0, connection.stream.length)
                                    .fragments(80);
                            connection.assertAcknowledged(fragments.getFirst(), 60);
                            script.fromClient(fragments.getLast()).dropped(CONNECTION_UNKNOWN);
                            connection.expectSynToTarget(
                                    connection.dataSegment(60, connection.stream.length), Outcome.ROUTED);
                            connection.expectReplay(
                                    script.fromTarget(connection.synAck()),
                                    connection.replayedSegments(connection.offeredMss));
                            connection.acknowledgeReplay();
                        },
                        CONNECTION_UNKNOWN),
                // BPF_PROG_TEST_RUN strips the outer VLAN tag from the packet that it returns. So these cases can check
                // that tag only on the packets that Weir injects.
                SniFixture.row("generated packets carry the client's VLAN tag", (script, connection) -> {
                    connection.requestCookie(connection.syn().tagged(7));
                    connection.expectSynToTarget(connection.hello().tagged(7), Outcome.ROUTED);
                    assertReplayIsTagged(script, connection, 7);
                }),
                SniFixture.row(
                        "generated packets carry both of the client's VLAN tags",
                        (script, connection) -> {
                            connection.requestCookie();
                            script.fromClient(connection.syn().tagged(7, 8))
                                    .replied(
                                            SYN_ANSWERED,
                                            connection.cookieSynAck().tagged(8).frame());
                            script.fromClient(connection.hello().tagged(7, 8))
                                    .countingHello(Outcome.ROUTED)
                                    .counting(Count.SYNS)
                                    .rewritten(
                                            Reason.VLAN,
                                            connection.synToTarget().tagged(8).withDestination(TARGET));
                            assertReplayIsTagged(script, connection, 7, 8);
                        },
                        Reason.VLAN),
                SniFixture.row(
                                "a SYN from a broadcast or multicast address gets no cookie",
                                (script, connection) -> script.fromClient(connection
                                                .syn()
                                                .withSource(
                                                        IpAddress.parse(script.isV4() ? "224.0.0.1" : "ff02::1"), 1))
                                        .dropped(HELLO_DROPPED))
                        .counting(HELLO_DROPPED));
    }

    private static void assertReplayIsTagged(PacketScript script, SniConnection connection, Integer... tags) {
        int length = connection.stream.length;
        script.runTimerAfter(1, connection.replayedSegment(length, length).tagged(tags));
        connection
                .expectEstablished(script.fromTarget(connection.synAck()))
                .injecting(List.of(connection.replayedSegment(0, length).tagged(tags)))
                .dropped(HELLO_TAKEN);
    }

    private static byte[] corrupted(Packet packet) {
        byte[] frame = packet.frame();
        frame[frame.length - 1] ^= 1;
        return frame;
    }
}
