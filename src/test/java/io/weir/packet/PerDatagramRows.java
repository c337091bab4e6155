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
import io.weir.model.IpAddress.Family;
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
    static final Pooling TURNS = Pooling.of(Flag.PER_DATAGRAM.bit() | Flag.ROUND_ROBIN.bit());

    private PerDatagramRows() {}

    static List<Row> all() {
        return Stream.of(
                        Stream.of(Mode.values()).map(PerDatagramRows::selection),
                        Stream.of(Mode.values()).map(PerDatagramRows::limits),
                        Stream.of(Mode.values()).map(PerDatagramRows::clients),
                        Stream.of(Mode.NAT, Mode.FULL_NAT).map(PerDatagramRows::answers),
                        Stream.of(exceptions()))
                .flatMap(lists -> lists.flatMap(List::stream))
                .toList();
    }

    static Row row(Mode mode, String sentence, Consumer<ClientSocket> test) {
        return Row.of("per datagram, in " + mode.words + ": " + sentence, story -> {
            story.forwardBy(mode.modes);
            test.accept(new ClientSocket(story, mode));
        });
    }

    private static List<Row> selection(Mode mode) {
        return List.of(
                row(mode, "round robin rotates by weight, replies return, and no flow is ever confirmed", socket -> {
                    socket.uses(TURNS, TARGET, OTHER_TARGET, TARGET, THIRD_TARGET);
                    for (int round = 0; round < 3; round++) {
                        socket.reaches(TARGET, OTHER_TARGET, TARGET, THIRD_TARGET);
                        socket.isAnsweredBy(THIRD_TARGET, TARGET, OTHER_TARGET, TARGET);
                        socket.story().later(1.5);
                    }
                    socket.isAnsweredBy(TARGET);
                    socket.hasRecords(3);
                }),
                row(mode, "without round robin, datagrams are spread randomly by weight", socket -> {
                    socket.uses(RANDOM, TARGET, TARGET, OTHER_TARGET, TARGET);
                    List<Role> reached = Stream.generate(() -> socket.sends(socket.datagram()))
                            .limit(400)
                            .toList();
                    assertThat(reached).containsOnly(TARGET, OTHER_TARGET);
                    // OTHER_TARGET should get a quarter of the 400 datagrams. Allow seven standard deviations.
                    assertThat(Collections.frequency(reached, OTHER_TARGET)).isBetween(39, 161);
                    socket.hasRecords(2);
                }),
                row(mode, "a low-weight target keeps its share although its datagrams need the slow path", socket -> {
                    Role[] slots = new Role[10];
                    Arrays.fill(slots, TARGET);
                    slots[3] = OTHER_TARGET;
                    socket.uses(RANDOM, slots);
                    List<Role> reached = new ArrayList<>();
                    for (int i = 0; i < 300; i++) {
                        reached.add(socket.sends(socket.datagram()));
                        // Let time pass, so that the test covers the slow path as well as the fast path. Every 0.25 s,
                        // each target's flow record needs a refresh, which sends one datagram through the slow path.
                        socket.story().later(0.04);
                    }
                    assertThat(Collections.frequency(reached, OTHER_TARGET)).isBetween(27, 33);
                }),
                row(mode, "all fragments of a datagram reach one target, and do not advance round robin", socket -> {
                    socket.uses(TURNS, TARGET, OTHER_TARGET);
                    List<Role> reached = new ArrayList<>();
                    for (int identification = 1; identification <= 16; identification++) {
                        Packet datagram = socket.datagram().withIdentification(identification);
                        Role target = socket.sends(datagram.pieces(40).getFirst());
                        for (int i = 0; i < 3; i++) {
                            assertThat(socket.story()
                                            .path()
                                            .pass(
                                                    socket.story().hook(),
                                                    Side.CLIENTS,
                                                    datagram.pieces(40).get(i).frame(),
                                                    0)
                                            .frame())
                                    .isEqualTo(socket.forwarded(datagram, target)
                                            .pieces(40)
                                            .get(i)
                                            .frame());
                        }
                        reached.add(target);
                    }
                    assertThat(reached).containsOnly(TARGET, OTHER_TARGET);
                    socket.reaches(TARGET, OTHER_TARGET);
                }),
                row(mode, "a failed target gets no further datagram, but its late reply returns", socket -> {
                            socket.uses(TURNS, TARGET, OTHER_TARGET);
                            socket.reaches(TARGET, OTHER_TARGET);
                            socket.uses(TURNS, OTHER_TARGET);
                            socket.reaches(OTHER_TARGET, OTHER_TARGET);
                            socket.isAnsweredBy(TARGET);
                            socket.story().weights();
                            socket.story().client(socket.datagram()).dropped(Reason.NO_TARGET);
                        })
                        .counting(Reason.NO_TARGET),
                row(mode, "an ICMP error about a reply reaches a target", socket -> {
                    Story story = socket.story();
                    socket.uses(TURNS, TARGET);
                    socket.reaches(TARGET);
                    Packet error = FullNatRows.error(story, ROUTER, VIP, story.udp(VIP, CLIENT, 100));
                    Packet expected = mode == Mode.DIRECT
                            ? error
                            : FullNatRows.error(
                                    story, mode == Mode.NAT ? ROUTER : Modes.HOST, TARGET, socket.answer(TARGET));
                    story.client(error)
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
                            Story story = socket.story();
                            story.node(setup -> setup.withLimits(LimitRows.sources(1, 3)));
                            socket.uses(TURNS, TARGET);
                            socket.datagram().pieces(40).forEach(socket::sends);
                            socket.reaches(TARGET, TARGET);
                            story.client(socket.datagram()).dropped(Reason.SOURCE_LIMITED);
                            story.later(1.1);
                            socket.reaches(TARGET);
                            story.client(socket.datagram()).dropped(Reason.SOURCE_LIMITED);
                        })
                        .counting(Reason.SOURCE_LIMITED),
                row(mode, "datagrams do not count against :max-connections", socket -> {
                    socket.uses(
                            TURNS.withLimits(Map.of(TARGET, 1, OTHER_TARGET, 1)), TARGET, TARGET, TARGET, OTHER_TARGET);
                    socket.reaches(TARGET, TARGET, TARGET, OTHER_TARGET);
                    assertThat(socket.sends(socket.story().syn(CLIENT, VIP))).isEqualTo(TARGET);
                }));
    }

    /**
     * Test cases for datagrams from different clients. Each case first sends datagrams from CLIENT, to enable the XDP
     * fast path and to cache the next hops.
     */
    private static List<Row> clients(Mode mode) {
        return List.of(
                row(mode, "a denied client's datagram is dropped, and does not advance round robin", socket -> {
                            Story story = socket.story();
                            Cidr everyone = new Cidr(CLIENT.address(story.family()), 0);
                            Cidr denied = new Cidr(
                                    OTHER_CLIENT.address(story.family()),
                                    story.family().bits());
                            socket.uses(TURNS.withAccess(Map.of(everyone, true, denied, false)), TARGET, OTHER_TARGET);
                            socket.reaches(TARGET, OTHER_TARGET);
                            story.client(story.udp(OTHER_CLIENT, VIP, 100)).dropped(Reason.DENIED);
                            socket.reaches(TARGET, OTHER_TARGET);
                            socket.hasRecords(2);
                        })
                        .counting(Reason.DENIED),
                row(mode, "a client that is missing from the allow list is dropped", socket -> {
                            Story story = socket.story();
                            Cidr allowed = new Cidr(
                                    CLIENT.address(story.family()),
                                    story.family().bits());
                            socket.uses(TURNS.withAccess(Map.of(allowed, true)), TARGET);
                            socket.reaches(TARGET, TARGET);
                            story.client(story.udp(OTHER_CLIENT, VIP, 100)).dropped(Reason.DENIED);
                        })
                        .counting(Reason.DENIED),
                row(mode, "a source route sends its client's datagrams to its own targets", socket -> {
                    Story story = socket.story();
                    story.node(setup -> setup.sending(Setup.OTHER_GROUP, THIRD_TARGET)
                            .with(new Setup.SourceRoute(
                                    Setup.PROXY,
                                    OTHER_CLIENT.address(story.family()),
                                    story.family().bits(),
                                    Setup.OTHER_GROUP,
                                    false)));
                    socket.uses(TURNS, TARGET, OTHER_TARGET);
                    for (Role target : List.of(TARGET, OTHER_TARGET, TARGET, OTHER_TARGET)) {
                        socket.reaches(target);
                        assertThat(socket.sends(story.udp(OTHER_CLIENT, VIP, 100)))
                                .isEqualTo(THIRD_TARGET);
                    }
                }));
    }

    /**
     * Test cases for datagrams that need special handling. Each case first sends an ordinary datagram, to enable the
     * XDP fast path.
     */
    private static List<Row> exceptions() {
        return List.of(
                row(Mode.DIRECT, "a datagram from another server of the VIP is not balanced again", socket -> {
                            socket.uses(TURNS, TARGET);
                            EndpointRows.servesWithPeer(socket.story());
                            socket.reaches(TARGET, TARGET);
                            socket.story()
                                    .client(EndpointRows.fromPeer(socket.datagram()))
                                    .passed(Reason.LOCAL_TARGET);
                        })
                        .counting(Reason.LOCAL_TARGET),
                row(Mode.NAT, "a tagged datagram is translated and left to the VLAN device", socket -> {
                            socket.uses(TURNS, TARGET);
                            socket.reaches(TARGET, TARGET);
                            Packet tagged = socket.datagram().tagged(7);
                            socket.story().client(tagged).rewritten(Reason.VLAN, tagged.toward(TARGET));
                        })
                        .counting(Reason.VLAN));
    }

    private static List<Row> answers(Mode mode) {
        return List.of(
                row(mode, "only a target that got a datagram can answer, until the UDP timeout", socket -> {
                            Story story = socket.story();
                            socket.uses(TURNS, TARGET, OTHER_TARGET);
                            socket.reaches(TARGET);
                            story.target(socket.answer(OTHER_TARGET)).passed(Reason.NOT_SERVICE);
                            story.later(Setup.UDP_SECONDS - 1);
                            socket.isAnsweredBy(TARGET);
                            story.later(Setup.UDP_SECONDS + 1);
                            story.target(socket.answer(TARGET)).passed(Reason.NOT_SERVICE);
                            socket.reaches(OTHER_TARGET, TARGET);
                            socket.isAnsweredBy(TARGET);
                        })
                        .counting(Reason.NOT_SERVICE),
                row(mode, "after another proxy has taken over the listener, datagrams belong to that proxy", socket -> {
                    Story story = socket.story();
                    socket.uses(TURNS, TARGET);
                    socket.reaches(TARGET);
                    story.node(setup -> setup.withListeners(
                            List.of(Setup.vip(VIP, story.family(), Setup.OTHER_PROXY, Setup.GROUP))));
                    story.forwardBy(mode.modes.withPorts(1000));
                    // First send a datagram from another source port, to cache the next hop. The fast path needs a
                    // cached hop.
                    assertThat(socket.sends(PoolRows.from(story, 1, socket.datagram())))
                            .isEqualTo(TARGET);
                    assertThat(socket.sends(socket.datagram())).isEqualTo(TARGET);
                    assertThat(story.path().tables().proxies(State.PER_DATAGRAM))
                            .containsExactly(Setup.OTHER_PROXY, Setup.OTHER_PROXY);
                }),
                row(mode, "a fragmented reply returns", socket -> {
                    socket.uses(TURNS, TARGET, OTHER_TARGET);
                    socket.reaches(TARGET, OTHER_TARGET);
                    Packet answer = socket.answer(TARGET);
                    for (int i = 0; i < 2; i++) {
                        socket.story()
                                .target(answer.pieces(64).get(i))
                                .sent(Translated.usual(socket.story())
                                        .returned(answer)
                                        .pieces(64)
                                        .get(i));
                    }
                }),
                row(mode, "a target's ICMP error reaches the client", socket -> {
                    Story story = socket.story();
                    socket.uses(TURNS, TARGET, OTHER_TARGET);
                    socket.reaches(TARGET, OTHER_TARGET);
                    for (Role target : List.of(TARGET, OTHER_TARGET)) {
                        Packet quoted =
                                socket.forwarded(socket.datagram(), target).withHops(64);
                        story.target(portUnreachable(target, mode == Mode.NAT ? CLIENT : Modes.HOST, quoted))
                                .sent(portUnreachable(VIP, CLIENT, socket.datagram())
                                        .routed(Side.CLIENTS, CLIENT));
                    }
                }));
    }

    private static Packet portUnreachable(Role from, Role to, Packet quoted) {
        boolean v4 = quoted.family() == Family.V4;
        return Packet.between(
                quoted.family(),
                from,
                to,
                new Transport.Icmp(quoted.family(), v4 ? 3 : 1, v4 ? 3 : 4, 0, quoted.network()));
    }
}
