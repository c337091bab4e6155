package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.PSH;
import static io.weir.packet.Transport.RST;
import static io.weir.stats.Reason.CONNECTION_UNKNOWN;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Counters.Count;
import io.weir.packet.SniTables.Outcome;
import io.weir.packet.Transport.Tcp;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Test cases for routing by the first bytes of a connection, and for the ClientHello counters. */
final class HelloRows {

    private HelloRows() {}

    static List<Row> all() {
        return Stream.of(names(), withoutName(), proxyHeaders(), routes())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> names() {
        return List.of(
                serverNameRow(
                        "an exact name wins over a wildcard, in any case and with a final dot",
                        Outcome.ROUTED,
                        TARGET,
                        SniFixture.NAME,
                        "SHOP.Example.COM",
                        "shop.example.com."),
                serverNameRow(
                        "a wildcard matches any single label",
                        Outcome.ROUTED,
                        THIRD_TARGET,
                        "a.example.com",
                        "shopp.example.com",
                        "XN--Z.EXAMPLE.com.",
                        "a".repeat(63) + ".example.com"),
                serverNameRow(
                        "a wildcard matches neither zero nor two labels, and another proxy's name does not match",
                        Outcome.UNKNOWN_NAME,
                        OTHER_TARGET,
                        "example.com",
                        ".example.com",
                        "a.shop.example.com",
                        "shop.example.co",
                        "shop.example.com.a",
                        "shop",
                        "example.org"),
                serverNameRow(
                        "an invalid name has no route",
                        Outcome.UNKNOWN_NAME,
                        OTHER_TARGET,
                        "shop.example.com\0",
                        "shop.example.com..",
                        "*.example.com",
                        "a b.example.com",
                        "ä.example.com",
                        ".",
                        "a".repeat(256) + SniFixture.NAME),
                SniFixture.row(
                        "a name of maximum length is distinguished from one that differs in its last letter",
                        (script, connection) -> {
                            String prefix = ("a".repeat(62) + ".").repeat(4);
                            script.configure(setup ->
                                    setup.withSniRoutes(SniFixture.route(prefix + "x", SniFixture.EXACT_GROUP)));
                            connection
                                    .withStream(ClientHello.of(prefix + "x."), TARGET)
                                    .connect();
                            connection
                                    .next()
                                    .withStream(ClientHello.of(prefix + "y"), OTHER_TARGET)
                                    .connect(Outcome.UNKNOWN_NAME);
                        }));
    }

    private static List<Row> withoutName() {
        int nameOffset = ClientHello.of(SniFixture.NAME).length - SniFixture.NAME.length();
        return List.of(
                firstBytesRow(
                        "a hello without a name goes to the default target",
                        Outcome.NO_NAME,
                        OTHER_TARGET,
                        List.of(
                                ClientHello.records(ClientHello.message(), 999),
                                ClientHello.records(ClientHello.message(new byte[0]), 999),
                                ClientHello.records(ClientHello.message(ClientHello.keyShareExtension(9)), 999))),
                firstBytesRow(
                        "a hello with invalid types or lengths goes to the default target",
                        Outcome.UNREADABLE,
                        OTHER_TARGET,
                        List.of(
                                ClientHello.of(""),
                                corruptedHello(3, 65),
                                corruptedHello(4, 0),
                                corruptedHello(4, 50),
                                corruptedHello(5, 2),
                                corruptedHello(8, 90),
                                corruptedHello(nameOffset - 1, 17),
                                corruptedHello(nameOffset - 3, 1),
                                corruptedHello(nameOffset - 4, 20),
                                corruptedHello(nameOffset - 6, 22))),
                firstBytesRow(
                        "traffic that is not TLS goes to the default target on its first byte",
                        Outcome.NOT_TLS,
                        OTHER_TARGET,
                        List.of("GET / HTTP/1.1\r\n".getBytes(ISO_8859_1), new byte[] {'G'}, corruptedHello(1, 2))),
                SniFixture.row(
                        "a silent client gets the default target after three seconds, which may speak first",
                        (script, connection) -> {
                            connection.withStream(new byte[0], OTHER_TARGET).clientHandshake();
                            connection.expectSynToTarget(
                                    connection.fireTimerAfter(3).countingHello(Outcome.SILENT));
                            connection.completeTargetHandshake();
                            script.runTimerAfter(60);
                        }),
                SniFixture.row(
                        "an incomplete hello gets the default target after ten seconds, however slowly it arrives",
                        (script, connection) -> {
                            connection
                                    .withStream(Arrays.copyOf(connection.stream, 60), OTHER_TARGET)
                                    .clientHandshake();
                            connection.assertAcknowledged(connection.dataSegment(0, 30), 30);
                            script.runTimerAfter(6);
                            connection.assertAcknowledged(connection.dataSegment(30, 60), 60);
                            connection.expectSynToTarget(
                                    connection.fireTimerAfter(4).countingHello(Outcome.INCOMPLETE));
                            connection.expectReplay(
                                    script.fromTarget(connection.synAck()), connection.replayedSegments(60));
                            connection.acknowledgeReplay();
                        }),
                finRow(
                        "a FIN with the hello reaches the target with it",
                        nameOffset + SniFixture.NAME.length(),
                        Outcome.ROUTED,
                        TARGET),
                finRow("a FIN within the hello ends the wait", nameOffset, Outcome.INCOMPLETE, OTHER_TARGET),
                finRow("a FIN instead of a hello ends the wait", 0, Outcome.SILENT, OTHER_TARGET),
                SniFixture.row(
                        "a client that resets before its hello reaches no target, even with a late duplicate",
                        (script, connection) -> {
                            connection.clientHandshake();
                            script.fromClient(connection.segment(RST, 0, 0))
                                    .countingHello(Outcome.ABANDONED)
                                    .dropped(HELLO_TAKEN);
                            script.fromClient(connection.hello()).replied(CONNECTION_UNKNOWN, connection.reset());
                            script.runTimerAfter(60);
                        },
                        CONNECTION_UNKNOWN),
                SniFixture.row(
                        "a pending hello is dropped when its listener gets no more packets", (script, connection) -> {
                            connection.clientHandshake();
                            for (int i = 0; i < 5; i++) {
                                script.runTimerAfter(3, connection.replayedSegment(0, 0));
                                script.runTimerAfter(0.5);
                            }
                            script.runTimerAfter(1);
                            assertThat(script.path().hellos().takeOutcomes()).containsExactly(Outcome.ABANDONED);
                            assertThat(script.path().hellos().pending()).isEmpty();
                        }));
    }

    private static List<Row> proxyHeaders() {
        byte[] hello = ClientHello.of(SniFixture.NAME);
        byte[] otherVersion = ProxyHeader.v2(0);
        otherVersion[12] = 0x31;
        byte[] tooLong = ProxyHeader.v2(0);
        tooLong[14] = (byte) 0xff;
        return List.of(
                firstBytesRow(
                        "the name is read behind a PROXY header, which the target gets too",
                        Outcome.ROUTED,
                        TARGET,
                        Stream.of(ProxyHeader.v1(), ProxyHeader.v1(107), ProxyHeader.v2(0), ProxyHeader.v2(600))
                                .map(header -> ClientHello.join(header, hello))
                                .toList()),
                firstBytesRow(
                        "a malformed PROXY header, or another protocol after a valid one, is not treated as TLS",
                        Outcome.NOT_TLS,
                        OTHER_TARGET,
                        List.of(
                                "PO".getBytes(ISO_8859_1),
                                "\r\n\r\n\0\r\nQUIX".getBytes(ISO_8859_1),
                                ClientHello.join(otherVersion, hello),
                                ClientHello.join(ProxyHeader.v1(108), hello),
                                ClientHello.join(ProxyHeader.v1(), ProxyHeader.v1(), hello),
                                ClientHello.join(ProxyHeader.v2(0), new byte[] {'G'}))),
                firstBytesRow(
                        "a PROXY header that leaves no room for a hello is not waited for",
                        Outcome.UNREADABLE,
                        OTHER_TARGET,
                        List.of(tooLong)));
    }

    private static List<Row> routes() {
        return List.of(
                SniFixture.row(
                        "the order of priority is SNI route, source route, default target", (script, connection) -> {
                            script.configure(setup -> setup.with(new Setup.SourceRoute(
                                    Setup.PROXY,
                                    CLIENT.address(script.family()),
                                    script.family().bits(),
                                    SniFixture.WILDCARD_GROUP,
                                    false)));
                            connection.connect();
                            connection
                                    .next()
                                    .withStream(ClientHello.of("example.net"), THIRD_TARGET)
                                    .connect(Outcome.UNKNOWN_NAME);
                        }),
                SniFixture.row(
                        "an SNI route spreads a client's connections, unless it is persistent",
                        (script, connection) -> {
                            script.configure(setup -> setup.withTargets(SniFixture.EXACT_GROUP, TARGET, THIRD_TARGET));
                            assertThat(selectedPorts(script, connection))
                                    .containsExactlyInAnyOrder(TARGET.port(), THIRD_TARGET.port());
                            script.configure(setup -> setup.withSniRoutes(
                                    new Setup.SniRoute(Setup.PROXY, SniFixture.NAME, SniFixture.EXACT_GROUP, true)));
                            assertThat(selectedPorts(script, connection)).hasSize(1);
                        }),
                SniFixture.row("a listener without an address reads names too", (script, connection) -> {
                    connection.vip = Role.NON_VIP;
                    connection.connect();
                }),
                SniFixture.row("a hello uses the routes that exist when its name is read", (script, connection) -> {
                    connection.clientHandshake();
                    script.configure(
                            setup -> setup.withSniRoutes(SniFixture.route(SniFixture.NAME, SniFixture.WILDCARD_GROUP)));
                    connection.target = THIRD_TARGET;
                    connection.expectSynToTarget(connection.hello(), Outcome.ROUTED);
                    connection.completeTargetHandshake();
                }),
                SniFixture.row("connections that have a target outlive the last SNI route", (script, connection) -> {
                    SniConnection connecting = connection.next();
                    SniConnection acknowledged = connecting.next();
                    connection.connect();
                    connecting.expectSynToTarget();
                    acknowledged.sendSplitHello(50);
                    script.configure(Setup::withSniRoutes);
                    connection.exchangeData();
                    script.fromClient(connecting.hello()).dropped(HELLO_TAKEN);
                    connecting.completeTargetHandshake();
                    acknowledged.acknowledgeReplay();
                }),
                Row.of("a plain handshake is completed after the first SNI route is added", script -> {
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            script.enableSni();
                            script.sendReply(script.synAck(TARGET, CLIENT));
                            Packet ack = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(ack)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET)
                                    .sent(script.forwarded(ack));
                        })
                        .atAllHooks(),
                Row.of("SNI routing ignores datagrams, and connections of another proxy", script -> {
                    script.enableSni();
                    script.configure(setup -> setup.withSniRoutes(
                                    SniFixture.route(SniFixture.NAME, SniFixture.EXACT_GROUP))
                            .with(Setup.vipListener(OTHER_VIP, script.family(), Setup.OTHER_PROXY, Setup.GROUP)));
                    Packet datagram = script.udp(CLIENT, VIP)
                            .with(new Transport.Udp(CLIENT.port(), VIP.port(), true, ClientHello.of(SniFixture.NAME)));
                    script.fromClient(datagram).sent(script.forwarded(datagram, OTHER_TARGET));
                    Packet syn = script.syn(CLIENT, OTHER_VIP);
                    script.fromClient(syn).counting(OTHER_TARGET, Count.SYNS).sent(script.forwarded(syn, OTHER_TARGET));
                }));
    }

    /** Opens ten connections from one client. Returns the ports of the targets that Weir chose. */
    private static Set<Integer> selectedPorts(PacketScript script, SniConnection connection) {
        Set<Integer> ports = new HashSet<>();
        for (int i = 0; i < 10; i++) {
            connection.port++;
            connection.clientHandshake();
            ports.add(Tcp.parse(script.path()
                            .process(
                                    script.hook(),
                                    Side.CLIENTS,
                                    connection.hello().frame(),
                                    0)
                            .frame())
                    .destinationPort());
            assertThat(script.path().hellos().takeOutcomes()).containsExactly(Outcome.ROUTED);
        }
        return ports;
    }

    private static Row finRow(String description, int bytes, Outcome outcome, Role target) {
        return SniFixture.row(description, (script, connection) -> {
            connection.target = target;
            connection.clientHandshake();
            Packet fin = connection.segment(ACK | FIN | (bytes > 0 ? PSH : 0), 0, bytes);
            connection.expectSynToTarget(fin, outcome);
            connection.expectReplay(
                    connection.expectEstablished(script.fromTarget(connection.synAck())),
                    List.of(fin.withIdentification(0)));
            connection.sendReply(connection.targetPacket(ACK | FIN, 0, bytes + 1, 0));
            assertThat(script.path().tables().count(Tables.State.CLOSING)).isOne();
        });
    }

    private static byte[] corruptedHello(int offset, int value) {
        byte[] hello = ClientHello.of(SniFixture.NAME);
        hello[offset] = (byte) value;
        return hello;
    }

    private static Row serverNameRow(String description, Outcome outcome, Role target, String... names) {
        return firstBytesRow(
                description,
                outcome,
                target,
                Stream.of(names).map(ClientHello::of).toList());
    }

    private static Row firstBytesRow(String description, Outcome outcome, Role target, List<byte[]> streams) {
        return SniFixture.row(description, (script, connection) -> {
            for (byte[] stream : streams) {
                connection.port++;
                connection.withStream(stream, target).connect(outcome);
            }
        });
    }
}
