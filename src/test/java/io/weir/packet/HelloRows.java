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
import io.weir.packet.Hellos.Outcome;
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
        return Stream.of(names(), nameless(), proxyHeaders(), routes())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> names() {
        return List.of(
                named(
                        "an exact name wins over a wildcard, in any case and with a final dot",
                        Outcome.ROUTED,
                        TARGET,
                        Tenants.NAME,
                        "SHOP.Example.COM",
                        "shop.example.com."),
                named(
                        "a wildcard matches any single label",
                        Outcome.ROUTED,
                        THIRD_TARGET,
                        "a.example.com",
                        "shopp.example.com",
                        "XN--Z.EXAMPLE.com.",
                        "a".repeat(63) + ".example.com"),
                named(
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
                named(
                        "an invalid name has no route",
                        Outcome.UNKNOWN_NAME,
                        OTHER_TARGET,
                        "shop.example.com\0",
                        "shop.example.com..",
                        "*.example.com",
                        "a b.example.com",
                        "ä.example.com",
                        ".",
                        "a".repeat(256) + Tenants.NAME),
                Tenants.row(
                        "a name of maximum length is distinguished from one that differs in its last letter",
                        (story, caller) -> {
                            String stem = ("a".repeat(62) + ".").repeat(4);
                            story.node(setup -> setup.withNames(Tenants.route(stem + "x", Tenants.EXACT_GROUP)));
                            caller.saying(ClientHello.of(stem + "x."), TARGET).connects();
                            caller.next()
                                    .saying(ClientHello.of(stem + "y"), OTHER_TARGET)
                                    .connects(Outcome.UNKNOWN_NAME);
                        }));
    }

    private static List<Row> nameless() {
        int end = ClientHello.of(Tenants.NAME).length - Tenants.NAME.length();
        return List.of(
                leading(
                        "a hello without a name goes to the default target",
                        Outcome.NO_NAME,
                        OTHER_TARGET,
                        List.of(
                                ClientHello.records(ClientHello.message(), 999),
                                ClientHello.records(ClientHello.message(new byte[0]), 999),
                                ClientHello.records(ClientHello.message(ClientHello.filler(9)), 999))),
                leading(
                        "a hello with invalid types or lengths goes to the default target",
                        Outcome.UNREADABLE,
                        OTHER_TARGET,
                        List.of(
                                ClientHello.of(""),
                                spoiled(3, 65),
                                spoiled(4, 0),
                                spoiled(4, 50),
                                spoiled(5, 2),
                                spoiled(8, 90),
                                spoiled(end - 1, 17),
                                spoiled(end - 3, 1),
                                spoiled(end - 4, 20),
                                spoiled(end - 6, 22))),
                leading(
                        "traffic that is not TLS goes to the default target on its first byte",
                        Outcome.NOT_TLS,
                        OTHER_TARGET,
                        List.of("GET / HTTP/1.1\r\n".getBytes(ISO_8859_1), new byte[] {'G'}, spoiled(1, 2))),
                Tenants.row(
                        "a silent client gets the default target after three seconds, which may speak first",
                        (story, caller) -> {
                            caller.saying(new byte[0], OTHER_TARGET).opens();
                            caller.calls(caller.isWokenAfter(3).reading(Outcome.SILENT));
                            caller.isAnswered();
                            story.ticksAfter(60);
                        }),
                Tenants.row(
                        "an incomplete hello gets the default target after ten seconds, however slowly it arrives",
                        (story, caller) -> {
                            caller.saying(Arrays.copyOf(caller.stream, 60), OTHER_TARGET)
                                    .opens();
                            caller.isAcknowledged(caller.bytes(0, 30), 30);
                            story.ticksAfter(6);
                            caller.isAcknowledged(caller.bytes(30, 60), 60);
                            caller.calls(caller.isWokenAfter(4).reading(Outcome.INCOMPLETE));
                            caller.replays(story.target(caller.synAck()), caller.replay(60));
                            caller.isSettled();
                        }),
                closing(
                        "a FIN with the hello reaches the target with it",
                        end + Tenants.NAME.length(),
                        Outcome.ROUTED,
                        TARGET),
                closing("a FIN within the hello ends the wait", end, Outcome.INCOMPLETE, OTHER_TARGET),
                closing("a FIN instead of a hello ends the wait", 0, Outcome.SILENT, OTHER_TARGET),
                Tenants.row(
                        "a client that resets before its hello reaches no target, even with a late duplicate",
                        (story, caller) -> {
                            caller.opens();
                            story.client(caller.segment(RST, 0, 0))
                                    .reading(Outcome.ABANDONED)
                                    .dropped(HELLO_TAKEN);
                            story.client(caller.hello()).answered(CONNECTION_UNKNOWN, caller.reset());
                            story.ticksAfter(60);
                        },
                        CONNECTION_UNKNOWN),
                Tenants.row("a pending hello is dropped when its listener gets no more packets", (story, caller) -> {
                    caller.opens();
                    for (int i = 0; i < 5; i++) {
                        story.ticksAfter(3, caller.fed(0, 0));
                        story.ticksAfter(0.5);
                    }
                    story.ticksAfter(1);
                    assertThat(story.path().hellos().counted()).containsExactly(Outcome.ABANDONED);
                    assertThat(story.path().hellos().waiting()).isEmpty();
                }));
    }

    private static List<Row> proxyHeaders() {
        byte[] hello = ClientHello.of(Tenants.NAME);
        byte[] otherVersion = ProxyHeader.v2(0);
        otherVersion[12] = 0x31;
        byte[] tooLong = ProxyHeader.v2(0);
        tooLong[14] = (byte) 0xff;
        return List.of(
                leading(
                        "the name is read behind a PROXY header, which the target gets too",
                        Outcome.ROUTED,
                        TARGET,
                        Stream.of(ProxyHeader.v1(), ProxyHeader.v1(107), ProxyHeader.v2(0), ProxyHeader.v2(600))
                                .map(header -> ClientHello.join(header, hello))
                                .toList()),
                leading(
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
                leading(
                        "a PROXY header that leaves no room for a hello is not waited for",
                        Outcome.UNREADABLE,
                        OTHER_TARGET,
                        List.of(tooLong)));
    }

    private static List<Row> routes() {
        return List.of(
                Tenants.row(
                        "the order of priority is SNI route, source route, default target", (story, caller) -> {
                            story.node(setup -> setup.with(new Setup.SourceRoute(
                                    Setup.PROXY,
                                    CLIENT.address(story.family()),
                                    story.family().bits(),
                                    Tenants.WILD_GROUP,
                                    false)));
                            caller.connects();
                            caller.next()
                                    .saying(ClientHello.of("example.net"), THIRD_TARGET)
                                    .connects(Outcome.UNKNOWN_NAME);
                        }),
                Tenants.row("an SNI route spreads a client's connections, unless it is persistent", (story, caller) -> {
                    story.node(setup -> setup.sending(Tenants.EXACT_GROUP, TARGET, THIRD_TARGET));
                    assertThat(chosen(story, caller)).containsExactlyInAnyOrder(TARGET.port(), THIRD_TARGET.port());
                    story.node(setup ->
                            setup.withNames(new Setup.SniRoute(Setup.PROXY, Tenants.NAME, Tenants.EXACT_GROUP, true)));
                    assertThat(chosen(story, caller)).hasSize(1);
                }),
                Tenants.row("a listener without an address reads names too", (story, caller) -> {
                    caller.vip = Role.ANYWHERE;
                    caller.connects();
                }),
                Tenants.row("a hello uses the routes that exist when its name is read", (story, caller) -> {
                    caller.opens();
                    story.node(setup -> setup.withNames(Tenants.route(Tenants.NAME, Tenants.WILD_GROUP)));
                    caller.target = THIRD_TARGET;
                    caller.calls(caller.hello(), Outcome.ROUTED);
                    caller.isAnswered();
                }),
                Tenants.row("connections that have a target outlive the last SNI route", (story, caller) -> {
                    Caller calling = caller.next();
                    Caller acknowledged = calling.next();
                    caller.connects();
                    calling.calls();
                    acknowledged.isReplayed(50);
                    story.node(Setup::withNames);
                    caller.talks();
                    story.client(calling.hello()).dropped(HELLO_TAKEN);
                    calling.isAnswered();
                    acknowledged.isSettled();
                }),
                Row.of("a plain handshake is completed after the first SNI route is added", story -> {
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                            story.routeByName();
                            story.answers(story.synAck(TARGET, CLIENT));
                            Packet ack = story.tcp(CLIENT, VIP, ACK);
                            story.client(ack)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET)
                                    .sent(story.forwarded(ack));
                        })
                        .everywhere(),
                Row.of("SNI routing ignores datagrams, and connections of another proxy", story -> {
                    story.routeByName();
                    story.node(setup -> setup.withNames(Tenants.route(Tenants.NAME, Tenants.EXACT_GROUP))
                            .with(Setup.vip(OTHER_VIP, story.family(), Setup.OTHER_PROXY, Setup.GROUP)));
                    Packet datagram = story.udp(CLIENT, VIP)
                            .with(new Transport.Udp(CLIENT.port(), VIP.port(), true, ClientHello.of(Tenants.NAME)));
                    story.client(datagram).sent(story.forwarded(datagram, OTHER_TARGET));
                    Packet syn = story.syn(CLIENT, OTHER_VIP);
                    story.client(syn).counting(OTHER_TARGET, Count.SYNS).sent(story.forwarded(syn, OTHER_TARGET));
                }));
    }

    /** Opens more connections from one client, and returns the target ports that they reach. */
    private static Set<Integer> chosen(Story story, Caller caller) {
        Set<Integer> ports = new HashSet<>();
        for (int i = 0; i < 10; i++) {
            caller.port++;
            caller.opens();
            ports.add(Tcp.in(story.path()
                            .pass(story.hook(), Side.CLIENTS, caller.hello().frame(), 0)
                            .frame())
                    .destinationPort());
            assertThat(story.path().hellos().counted()).containsExactly(Outcome.ROUTED);
        }
        return ports;
    }

    private static Row closing(String sentence, int bytes, Outcome outcome, Role target) {
        return Tenants.row(sentence, (story, caller) -> {
            caller.target = target;
            caller.opens();
            Packet last = caller.segment(ACK | FIN | (bytes > 0 ? PSH : 0), 0, bytes);
            caller.calls(last, outcome);
            caller.replays(caller.confirmed(story.target(caller.synAck())), List.of(last.withIdentification(0)));
            caller.receives(caller.ofTarget(ACK | FIN, 0, bytes + 1, 0));
            assertThat(story.path().tables().count(Tables.State.CLOSING)).isOne();
        });
    }

    private static byte[] spoiled(int at, int value) {
        byte[] hello = ClientHello.of(Tenants.NAME);
        hello[at] = (byte) value;
        return hello;
    }

    private static Row named(String sentence, Outcome outcome, Role target, String... names) {
        return leading(
                sentence, outcome, target, Stream.of(names).map(ClientHello::of).toList());
    }

    private static Row leading(String sentence, Outcome outcome, Role target, List<byte[]> streams) {
        return Tenants.row(sentence, (story, caller) -> {
            for (byte[] stream : streams) {
                caller.port++;
                caller.saying(stream, target).connects(outcome);
            }
        });
    }
}
