// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.PerDatagramRows.RANDOM;
import static io.weir.packet.PerDatagramRows.TURNS;
import static io.weir.packet.PerDatagramRows.row;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.NARROW_TARGET;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Protocol;
import io.weir.packet.ClientSocket.Mode;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import io.weir.stats.diagnosis.Prediction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Test cases for {@code :per-datagram} together with other features, and for changes of the configuration. */
final class PerDatagramFeatureRows {

    /** Enough targets for their flow records to overflow one flow table bucket. */
    private static final int MANY = 40;

    private static final int FIRST_UNUSED_INDEX = 2 * Role.values().length;

    private PerDatagramFeatureRows() {}

    static List<Row> all() {
        return Stream.of(changes(), others()).flatMap(List::stream).toList();
    }

    private static List<Row> changes() {
        return List.of(
                row(Mode.NAT, "enabling the option ends an existing flow within a second", socket -> {
                    Story story = socket.story();
                    story.exchange();
                    socket.uses(TURNS, OTHER_TARGET, TARGET);
                    story.later(1.1);
                    story.client(socket.datagram())
                            .ending(TARGET)
                            .sent(socket.forwarded(socket.datagram(), OTHER_TARGET));
                    socket.reaches(TARGET, OTHER_TARGET);
                    socket.isAnsweredBy(TARGET, OTHER_TARGET);
                }),
                row(Mode.NAT, "an existing flow also ends when its datagrams take the fast path", socket -> {
                            Story story = socket.story();
                            story.exchange();
                            socket.uses(TURNS, OTHER_TARGET);
                            // Warm up the fast path, which works only after a first datagram has taken the slow path.
                            // Use another client port for this, so that the flow opened above is not affected.
                            assertThat(socket.sends(PoolRows.from(story, 1, socket.datagram())))
                                    .isEqualTo(OTHER_TARGET);
                            socket.reaches(OTHER_TARGET);
                            story.later(1.1);
                            story.client(socket.datagram())
                                    .ending(TARGET)
                                    .sent(socket.forwarded(socket.datagram(), OTHER_TARGET));
                            socket.isAnsweredBy(OTHER_TARGET);
                            assertThat(story.path().tables().count(State.PER_DATAGRAM))
                                    .isEqualTo(2);
                        })
                        .at(Hook.XDP),
                row(Mode.NAT, "with the option off, a socket keeps one target, and late replies return", socket -> {
                    socket.uses(TURNS, OTHER_TARGET, TARGET);
                    socket.reaches(OTHER_TARGET, TARGET);
                    socket.uses(Pooling.NONE, TARGET);
                    socket.story().exchange();
                    socket.isAnsweredBy(OTHER_TARGET);
                }),
                row(Mode.NAT, "a peer's flow does not bind a socket to its target", socket -> {
                    socket.uses(TURNS, OTHER_TARGET, TARGET);
                    socket.story().carriedByPeer(UDP);
                    socket.reaches(OTHER_TARGET, TARGET, OTHER_TARGET);
                }),
                row(Mode.NAT, "a change of the mode applies to the next datagram", socket -> {
                    socket.uses(TURNS, TARGET);
                    socket.reaches(TARGET);
                    socket.story().forwardBy(Mode.FULL_NAT.modes);
                    ClientSocket changed = new ClientSocket(socket.story(), Mode.FULL_NAT);
                    changed.reaches(TARGET);
                    changed.isAnsweredBy(TARGET);
                    changed.hasRecords(1);
                }));
    }

    private static List<Row> others() {
        return List.of(
                row(Mode.NAT, "one socket gets the replies of 40 targets", PerDatagramFeatureRows::usesManyTargets),
                row(Mode.NAT, "replies come from the VIP that the socket used last", socket -> {
                    Story story = socket.story();
                    story.node(setup -> setup.with(Setup.vip(OTHER_VIP, story.family(), Setup.PROXY, Setup.GROUP)));
                    socket.uses(TURNS, TARGET);
                    for (Role vip : List.of(VIP, OTHER_VIP, VIP)) {
                        story.asks(story.udp(CLIENT, vip, 100));
                        story.target(socket.answer(TARGET)).sent(story.returned(socket.answer(TARGET), vip, CLIENT));
                    }
                    socket.hasRecords(1);
                }),
                row(Mode.NAT, "the reply of a target on this host is translated at egress", socket -> {
                            socket.uses(TURNS, TARGET, OTHER_TARGET);
                            socket.reaches(TARGET, OTHER_TARGET);
                            socket.story().answers(socket.answer(TARGET));
                        })
                        .at(Hook.EGRESS),
                row(Mode.NAT, "TCP connections of the same proxy keep their target", socket -> {
                    socket.uses(TURNS, TARGET, OTHER_TARGET);
                    PoolRows.connects(socket.story(), 1, TARGET);
                    socket.story()
                            .asks(PoolRows.from(
                                    socket.story(), 1, socket.story().tcp(CLIENT, VIP, Transport.ACK)));
                }),
                row(Mode.NAT, "a route with persistence keeps a client at one target", socket -> {
                    Story story = socket.story();
                    story.node(setup -> setup.with(new Setup.SourceRoute(
                            Setup.PROXY,
                            CLIENT.address(story.family()),
                            story.family().bits(),
                            Setup.GROUP,
                            true)));
                    socket.uses(TURNS, TARGET, OTHER_TARGET);
                    Role target = socket.sends(socket.datagram());
                    socket.reaches(target, target, target);
                }),
                row(Mode.NAT, "explain reports how the target is chosen, and does not advance round robin", socket -> {
                            socket.uses(RANDOM, TARGET);
                            assertThat(socket.story().explain(Protocol.UDP).choice())
                                    .isEqualTo(Prediction.Choice.DATAGRAM);
                            assertThat(socket.story().explain(Protocol.TCP).choice())
                                    .isEqualTo(Prediction.Choice.HASH);
                            socket.uses(TURNS, TARGET, OTHER_TARGET);
                            socket.reaches(TARGET);
                            Prediction next = socket.story().explain(Protocol.UDP);
                            assertThat(next.choice()).isEqualTo(Prediction.Choice.TURN);
                            assertThat(next.target().orElseThrow().address())
                                    .isEqualTo(
                                            OTHER_TARGET.address(socket.story().family()));
                            socket.reaches(OTHER_TARGET);
                        })
                        .at(Hook.XDP),
                row(Mode.FULL_NAT, "a datagram that this host fragments counts once against the rate limit", socket -> {
                            Story story = socket.story();
                            story.node(setup -> setup.withLimits(LimitRows.sources(1, 1)));
                            socket.uses(TURNS, NARROW_TARGET);
                            Packet large = story.udp(CLIENT, VIP, 1450).withoutDontFragment();
                            List<Packet> expected =
                                    socket.forwarded(large, NARROW_TARGET).pieces(FragmentationRows.NARROW_PIECE);
                            FragmentationRows.split(
                                    story, Side.CLIENTS, large, 2, (step, i) -> step.sent(expected.get(i)));
                            story.client(socket.datagram()).dropped(Reason.SOURCE_LIMITED);
                        })
                        .in(Family.V4)
                        .counting(Reason.FRAGMENTED, Reason.SOURCE_LIMITED),
                row(Mode.FULL_NAT, "a socket keeps its source port if the VIP is the host's source address", socket -> {
                    Story story = socket.story();
                    IpAddress host = Modes.HOST.address(story.family());
                    story.node(setup -> setup.with(new Listener(
                            Optional.of(host),
                            Side.CLIENTS,
                            VIP.port(),
                            Setup.both(),
                            Setup.PROXY,
                            Setup.GROUP,
                            false,
                            true)));
                    story.forwardBy(Mode.FULL_NAT.modes.withPorts(1000));
                    // The VIP is outside this target's subnet, so the NAT source is the host's address.
                    socket.uses(TURNS, NARROW_TARGET);
                    Packet datagram = socket.datagram().toward(host, VIP.port());
                    byte[] first = story.path()
                            .pass(story.hook(), Side.CLIENTS, datagram.frame(), 0)
                            .frame();
                    for (int i = 0; i < 4; i++) {
                        story.client(datagram).sentTo(NARROW_TARGET, datagram, first);
                        // Let time pass, so that the loop tests both the fast and the slow path. A datagram takes the
                        // slow path once the flow's timestamp is 0.25 s old, which takes two of these pauses.
                        story.later(0.2);
                    }
                }),
                row(Mode.FULL_NAT, "targets of the other family rotate, and their replies return", socket -> {
                    socket.story().pool(TURNS);
                    Crossing first = Crossing.start(socket.story(), Crossing.MODES, TARGET, OTHER_TARGET);
                    List<Crossing> both = List.of(first, first.to(OTHER_TARGET));
                    for (int round = 0; round < 2; round++) {
                        both.forEach(flow -> flow.asks(socket.datagram()));
                        both.forEach(flow -> flow.answers(flow.reply(flow.datagram(100))));
                    }
                    socket.hasRecords(2);
                }));
    }

    private static void usesManyTargets(ClientSocket socket) {
        Story story = socket.story();
        socket.uses(TURNS, TARGET);
        List<Integer> slots = IntStream.range(0, 2 * MANY)
                .mapToObj(slot -> FIRST_UNUSED_INDEX + slot % MANY)
                .toList();
        story.node(setup -> setup.withSlots(new Slice(Setup.GROUP, story.family()), slots));
        List<IpAddress> targets =
                IntStream.range(0, MANY).mapToObj(n -> addTarget(story, n)).toList();
        for (IpAddress target : targets) {
            byte[] frame = story.path()
                    .pass(story.hook(), Side.CLIENTS, socket.datagram().frame(), 0)
                    .frame();
            assertThat(Dissector.text(frame)).contains("> " + target + " ");
        }
        socket.hasRecords(MANY);
        for (IpAddress target : targets) {
            Packet answer = socket.answer(TARGET).outOf(target, TARGET.port());
            assertThat(story.path()
                            .pass(story.hook(), Side.SERVERS, answer.frame(), 0)
                            .frame())
                    .as("reply of %s", target)
                    .isEqualTo(Translated.usual(story).returned(answer).frame());
        }
    }

    /** Adds a target that differs from TARGET only in its address, and returns the new address. */
    private static IpAddress addTarget(Story story, int n) {
        IpAddress first = TARGET.address(story.family());
        IpAddress address = new IpAddress(story.family(), first.high(), first.low() + 100 + n);
        BpfMap map = story.path().objects().map(MapShape.TARGETS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment target = TargetAbi.Target.LAYOUT.allocate(arena);
            map.lookup(Installation.number(Setup.index(TARGET, story.family()), arena), target);
            Addresses.put(TargetAbi.Target.ADDRESS, target, address);
            map.update(Installation.number(FIRST_UNUSED_INDEX + n, arena), target);
        }
        return address;
    }
}
