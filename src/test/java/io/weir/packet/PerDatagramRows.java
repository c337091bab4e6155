// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.model.Cidr;
import io.weir.packet.ClientSocket.Mode;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Test cases for {@code :per-datagram}, where each UDP datagram selects its own target. */
final class PerDatagramRows {

    static final Pooling RANDOM = Pooling.of(Flag.PER_DATAGRAM.bit());
    static final Pooling ROUND_ROBIN = Pooling.of(Flag.PER_DATAGRAM.bit() | Flag.ROUND_ROBIN.bit());

    private PerDatagramRows() {}

    static List<Row> all() {
        return Stream.of(
                        Stream.of(Mode.values()).map(PerDatagramRows::selection),
                        Stream.of(Mode.values()).map(PerDatagramRows::limits),
                        Stream.of(Mode.values()).map(PerDatagramRows::clients),
                        Stream.of(Mode.NAT, Mode.FULL_NAT).map(PerDatagramRows::replies),
                        Stream.of(specialCases()))
                .flatMap(lists -> lists.flatMap(List::stream))
                .toList();
    }

    static Row row(Mode mode, String description, Consumer<ClientSocket> test) {
        return Row.of("per datagram, in " + mode.description + ": " + description, script -> {
            script.setModes(mode.modes);
            test.accept(new ClientSocket(script, mode));
        });
    }

    private static List<Row> selection(Mode mode) {
        return List.of(
                row(mode, "round robin rotates by weight, replies return, and no flow is ever confirmed", socket -> {
                    socket.setPool(ROUND_ROBIN, TARGET, OTHER_TARGET, TARGET, THIRD_TARGET);
                    for (int round = 0; round < 3; round++) {
                        socket.assertReaches(TARGET, OTHER_TARGET, TARGET, THIRD_TARGET);
                        socket.assertRepliesFrom(THIRD_TARGET, TARGET, OTHER_TARGET, TARGET);
                        socket.script().advanceTime(1.5);
                    }
                    socket.assertRepliesFrom(TARGET);
                    socket.assertRecordCount(3);
                }),
                row(mode, "without round robin, datagrams are spread randomly by weight", socket -> {
                    socket.setPool(RANDOM, TARGET, TARGET, OTHER_TARGET, TARGET);
                    List<Role> receivers = Stream.generate(() -> socket.send(socket.datagram()))
                            .limit(400)
                            .toList();
                    assertThat(receivers).containsOnly(TARGET, OTHER_TARGET);
                    // OTHER_TARGET should get a quarter of the 400 datagrams. Allow seven standard deviations.
                    assertThat(Collections.frequency(receivers, OTHER_TARGET)).isBetween(39, 161);
                    socket.assertRecordCount(2);
                }),
                row(mode, "a low-weight target keeps its share although its datagrams need the slow path", socket -> {
                    Role[] slots = new Role[10];
                    Arrays.fill(slots, TARGET);
                    slots[3] = OTHER_TARGET;
                    socket.setPool(RANDOM, slots);
                    List<Role> receivers = new ArrayList<>();
                    for (int i = 0; i < 300; i++) {
                        receivers.add(socket.send(socket.datagram()));
                        // Advance the clock, so that some datagrams take the slow path to refresh their flow record.
                        socket.script().advanceTime(0.04);
                    }
                    assertThat(Collections.frequency(receivers, OTHER_TARGET)).isBetween(27, 33);
                }),
                row(mode, "all fragments of a datagram reach one target, and do not advance round robin", socket -> {
                    socket.setPool(ROUND_ROBIN, TARGET, OTHER_TARGET);
                    List<Role> receivers = new ArrayList<>();
                    for (int identification = 1; identification <= 16; identification++) {
                        Packet datagram = socket.datagram().withIdentification(identification);
                        Role target = socket.send(datagram.fragments(40).getFirst());
                        for (int i = 0; i < 3; i++) {
                            assertThat(socket.script()
                                            .path()
                                            .process(
                                                    socket.script().hook(),
                                                    Side.CLIENTS,
                                                    datagram.fragments(40)
                                                            .get(i)
                                                            .frame(),
                                                    0)
                                            .frame())
                                    .isEqualTo(socket.forwarded(datagram, target)
                                            .fragments(40)
                                            .get(i)
                                            .frame());
                        }
                        receivers.add(target);
                    }
                    assertThat(receivers).containsOnly(TARGET, OTHER_TARGET);
                    socket.assertReaches(TARGET, OTHER_TARGET);
                }),
                row(mode, "a failed target gets no further datagram, but its late reply returns", socket -> {
                            socket.setPool(ROUND_ROBIN, TARGET, OTHER_TARGET);
                            socket.assertReaches(TARGET, OTHER_TARGET);
                            socket.setPool(ROUND_ROBIN, OTHER_TARGET);
                            socket.assertReaches(OTHER_TARGET, OTHER_TARGET);
                            socket.assertRepliesFrom(TARGET);
                            socket.script().setTargets();
                            socket.script().fromClient(socket.datagram()).dropped(Reason.NO_TARGET);
                        })
                        .counting(Reason.NO_TARGET),
                row(mode, "an ICMP error about a reply reaches a target", socket -> {
                    PacketScript script = socket.script();
                    socket.setPool(ROUND_ROBIN, TARGET);
                    socket.assertReaches(TARGET);
                    Packet error = FullNatRows.error(script, ROUTER, VIP, script.udp(VIP, CLIENT, 100));
                    Packet expected = mode == Mode.DIRECT
                            ? error
                            : FullNatRows.error(
                                    script, mode == Mode.NAT ? ROUTER : Modes.HOST, TARGET, socket.reply(TARGET));
                    script.fromClient(error)
                            .sentTo(
                                    TARGET,
                                    error,
                                    expected.routed(Side.SERVERS, TARGET)
                                            .with(TARGET.mac(), Side.SERVERS.mac())
                                            .frame());
                }));
    }

    private static List<Row> limits(Mode mode) {
        return List.of(
                row(mode, "each datagram counts against the rate limit, also if it comes in fragments", socket -> {
                            PacketScript script = socket.script();
                            script.configure(setup -> setup.withLimits(RateLimitRows.perSourceLimit(1, 3)));
                            socket.setPool(ROUND_ROBIN, TARGET);
                            socket.datagram().fragments(40).forEach(socket::send);
                            socket.assertReaches(TARGET, TARGET);
                            script.fromClient(socket.datagram()).dropped(Reason.SOURCE_LIMITED);
                            script.advanceTime(1.1);
                            socket.assertReaches(TARGET);
                            script.fromClient(socket.datagram()).dropped(Reason.SOURCE_LIMITED);
                        })
                        .counting(Reason.SOURCE_LIMITED),
                row(mode, "datagrams do not count against :max-connections", socket -> {
                    socket.setPool(
                            ROUND_ROBIN.withLimits(Map.of(TARGET, 1, OTHER_TARGET, 1)),
                            TARGET,
                            TARGET,
                            TARGET,
                            OTHER_TARGET);
                    socket.assertReaches(TARGET, TARGET, TARGET, OTHER_TARGET);
                    assertThat(socket.send(socket.script().syn(CLIENT, VIP))).isEqualTo(TARGET);
                }));
    }

    /**
     * Test cases for datagrams from different clients. Each case first sends from CLIENT to cache the next hops, which
     * the XDP fast path needs.
     */
    private static List<Row> clients(Mode mode) {
        return List.of(
                row(mode, "a denied client's datagram is dropped, and does not advance round robin", socket -> {
                            PacketScript script = socket.script();
                            Cidr allClients = new Cidr(CLIENT.address(script.family()), 0);
                            Cidr denied = new Cidr(
                                    OTHER_CLIENT.address(script.family()),
                                    script.family().bits());
                            socket.setPool(
                                    ROUND_ROBIN.withAccess(Map.of(allClients, true, denied, false)),
                                    TARGET,
                                    OTHER_TARGET);
                            socket.assertReaches(TARGET, OTHER_TARGET);
                            script.fromClient(script.udp(OTHER_CLIENT, VIP, 100))
                                    .dropped(Reason.DENIED);
                            socket.assertReaches(TARGET, OTHER_TARGET);
                            socket.assertRecordCount(2);
                        })
                        .counting(Reason.DENIED),
                row(mode, "a client that is missing from the allow list is dropped", socket -> {
                            PacketScript script = socket.script();
                            Cidr allowed = new Cidr(
                                    CLIENT.address(script.family()),
                                    script.family().bits());
                            socket.setPool(ROUND_ROBIN.withAccess(Map.of(allowed, true)), TARGET);
                            socket.assertReaches(TARGET, TARGET);
                            script.fromClient(script.udp(OTHER_CLIENT, VIP, 100))
                                    .dropped(Reason.DENIED);
                        })
                        .counting(Reason.DENIED),
                row(mode, "a source route sends its client's datagrams to its own targets", socket -> {
                    PacketScript script = socket.script();
                    script.configure(setup -> setup.withTargets(Setup.OTHER_GROUP, THIRD_TARGET)
                            .with(new Setup.SourceRoute(
                                    Setup.PROXY,
                                    OTHER_CLIENT.address(script.family()),
                                    script.family().bits(),
                                    Setup.OTHER_GROUP,
                                    false)));
                    socket.setPool(ROUND_ROBIN, TARGET, OTHER_TARGET);
                    for (Role target : List.of(TARGET, OTHER_TARGET, TARGET, OTHER_TARGET)) {
                        socket.assertReaches(target);
                        assertThat(socket.send(script.udp(OTHER_CLIENT, VIP, 100)))
                                .isEqualTo(THIRD_TARGET);
                    }
                }));
    }

    /**
     * Test cases for datagrams that need special handling. Each case first sends an ordinary datagram, to enable the
     * XDP fast path.
     */
    private static List<Row> specialCases() {
        return List.of(
                row(Mode.DIRECT, "a datagram from another server of the VIP is not balanced again", socket -> {
                            socket.setPool(ROUND_ROBIN, TARGET);
                            EndpointRows.enableDsrWithPeer(socket.script());
                            socket.assertReaches(TARGET, TARGET);
                            socket.script()
                                    .fromClient(EndpointRows.fromPeer(socket.datagram()))
                                    .passed(Reason.LOCAL_TARGET);
                        })
                        .counting(Reason.LOCAL_TARGET),
                row(Mode.NAT, "a tagged datagram is translated and left to the VLAN device", socket -> {
                            socket.setPool(ROUND_ROBIN, TARGET);
                            socket.assertReaches(TARGET, TARGET);
                            Packet tagged = socket.datagram().tagged(7);
                            socket.script().fromClient(tagged).rewritten(Reason.VLAN, tagged.withDestination(TARGET));
                        })
                        .counting(Reason.VLAN));
    }

    private static List<Row> replies(Mode mode) {
        return List.of(
                row(mode, "only a target that got a datagram can answer, until the UDP timeout", socket -> {
                            PacketScript script = socket.script();
                            socket.setPool(ROUND_ROBIN, TARGET, OTHER_TARGET);
                            socket.assertReaches(TARGET);
                            script.fromTarget(socket.reply(OTHER_TARGET)).passed(Reason.NOT_SERVICE);
                            script.advanceTime(Setup.UDP_SECONDS - 1);
                            socket.assertRepliesFrom(TARGET);
                            script.advanceTime(Setup.UDP_SECONDS + 1);
                            script.fromTarget(socket.reply(TARGET)).passed(Reason.NOT_SERVICE);
                            socket.assertReaches(OTHER_TARGET, TARGET);
                            socket.assertRepliesFrom(TARGET);
                        })
                        .counting(Reason.NOT_SERVICE),
                row(mode, "after another proxy has taken over the listener, datagrams belong to that proxy", socket -> {
                    PacketScript script = socket.script();
                    socket.setPool(ROUND_ROBIN, TARGET);
                    socket.assertReaches(TARGET);
                    script.configure(setup -> setup.withListeners(
                            List.of(Setup.vipListener(VIP, script.family(), Setup.OTHER_PROXY, Setup.GROUP))));
                    script.setModes(mode.modes.withPorts(1000));
                    // First send a datagram from another source port, to cache the next hop. The fast path needs a
                    // cached hop.
                    assertThat(socket.send(PoolRows.fromPort(script, 1, socket.datagram())))
                            .isEqualTo(TARGET);
                    assertThat(socket.send(socket.datagram())).isEqualTo(TARGET);
                    assertThat(script.path().tables().proxies(State.PER_DATAGRAM))
                            .containsExactly(Setup.OTHER_PROXY, Setup.OTHER_PROXY);
                }),
                row(mode, "a fragmented reply returns", socket -> {
                    socket.setPool(ROUND_ROBIN, TARGET, OTHER_TARGET);
                    socket.assertReaches(TARGET, OTHER_TARGET);
                    Packet reply = socket.reply(TARGET);
                    for (int i = 0; i < 2; i++) {
                        socket.script()
                                .fromTarget(reply.fragments(64).get(i))
                                .sent(SnatConnection.defaults(socket.script())
                                        .returned(reply)
                                        .fragments(64)
                                        .get(i));
                    }
                }),
                row(mode, "a target's ICMP error reaches the client", socket -> {
                    PacketScript script = socket.script();
                    socket.setPool(ROUND_ROBIN, TARGET, OTHER_TARGET);
                    socket.assertReaches(TARGET, OTHER_TARGET);
                    for (Role target : List.of(TARGET, OTHER_TARGET)) {
                        Packet quoted =
                                socket.forwarded(socket.datagram(), target).withTtl(64);
                        script.fromTarget(IcmpRows.portUnreachable(
                                        target, mode == Mode.NAT ? CLIENT : Modes.HOST, quoted))
                                .sent(IcmpRows.portUnreachable(VIP, CLIENT, socket.datagram())
                                        .routed(Side.CLIENTS, CLIENT));
                    }
                }));
    }
}
