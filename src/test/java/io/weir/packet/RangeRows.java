package io.weir.packet;

import static io.weir.packet.Role.ANYWHERE;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OPEN_TARGET;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.flow.FlowRecord;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Optional;

/**
 * Test cases for a listener on ports 10000 to 10100 of OTHER_VIP. The listener's target, OPEN_TARGET, is configured
 * without a port, so each packet keeps its destination port.
 */
final class RangeRows {

    private static final int FIRST = 10000;
    private static final int LAST = 10100;

    private RangeRows() {}

    static List<Row> all() {
        return List.of(
                Row.of(
                                "each port of a range maps to the same port of a target without a port, in both directions",
                                story -> {
                                    range(story, OPEN_TARGET);
                                    for (int port : new int[] {FIRST, 10007, LAST}) {
                                        handshake(story, port);
                                        Packet end = at(port, story.tcp(CLIENT, OTHER_VIP, ACK | FIN));
                                        story.client(end).sent(forwarded(story, end, port));
                                    }
                                })
                        .everywhere(),
                Row.of("ports next to a range do not match its listener", story -> {
                            range(story, OPEN_TARGET);
                            story.client(at(FIRST - 1, story.syn(CLIENT, OTHER_VIP)))
                                    .passed(Reason.NOT_SERVICE);
                            story.client(at(LAST + 1, story.syn(CLIENT, OTHER_VIP)))
                                    .passed(Reason.NOT_SERVICE);
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.NOT_SERVICE),
                Row.of("all ports of a range map to the fixed port of a target", story -> {
                    range(story, TARGET);
                    Packet first = at(FIRST, story.syn(CLIENT, OTHER_VIP));
                    story.client(first).counting(Count.SYNS).sent(story.forwarded(first));
                    Packet last = at(LAST, story.syn(OTHER_CLIENT, OTHER_VIP));
                    story.client(last).counting(Count.SYNS).sent(story.forwarded(last));
                    Packet answer = story.synAck(TARGET, OTHER_CLIENT);
                    story.target(answer)
                            .sent(answer.outOf(OTHER_VIP.address(story.family()), LAST)
                                    .routed(Side.CLIENTS, OTHER_CLIENT));
                }),
                Row.of(
                                "datagrams from one client port to two ports of a range form separate flows",
                                story -> {
                                    range(story, OPEN_TARGET);
                                    Packet first = at(FIRST, story.udp(CLIENT, OTHER_VIP));
                                    Packet second = at(FIRST + 1, story.udp(CLIENT, OTHER_VIP));
                                    story.client(first).sent(forwarded(story, first, FIRST));
                                    story.client(second).sent(forwarded(story, second, FIRST + 1));
                                    answers(story, story.udp(OPEN_TARGET, CLIENT), FIRST + 1);
                                    answers(story, story.udp(OPEN_TARGET, CLIENT), FIRST);
                                    story.client(second)
                                            .confirming(OPEN_TARGET, Setup.OTHER_PROXY)
                                            .sent(forwarded(story, second, FIRST + 1));
                                    story.client(first)
                                            .confirming(OPEN_TARGET, Setup.OTHER_PROXY)
                                            .sent(forwarded(story, first, FIRST));
                                    answers(story, story.udp(OPEN_TARGET, CLIENT), FIRST + 1);
                                    answers(story, story.udp(OPEN_TARGET, CLIENT), FIRST);
                                })
                        .everywhere(),
                Row.of("only 16 flows from one client port to the ports of a range are confirmed", story -> {
                            range(story, OPEN_TARGET);
                            for (int port = FIRST; port < FIRST + 20; port++) {
                                Packet datagram = at(port, story.udp(CLIENT, OTHER_VIP));
                                story.client(datagram).sent(forwarded(story, datagram, port));
                            }
                            story.later(1.1);
                            for (int port = FIRST; port < FIRST + 20; port++) {
                                Packet datagram = at(port, story.udp(CLIENT, OTHER_VIP));
                                Step step = story.client(datagram);
                                (port < FIRST + 16
                                                ? step.confirming(OPEN_TARGET, Setup.OTHER_PROXY)
                                                : step.noting(Reason.TABLE_FULL))
                                        .sent(forwarded(story, datagram, port));
                            }
                        })
                        .in(Family.V4)
                        .counting(Reason.TABLE_FULL),
                Row.of("two VIPs with the same range are distinguished", story -> {
                    range(story, OPEN_TARGET);
                    story.node(setup -> setup.with(range(story, VIP, Setup.PROXY, Setup.GROUP))
                            .sending(Setup.GROUP, OPEN_TARGET, OTHER_TARGET));
                    Packet first = at(FIRST, story.udp(CLIENT, OTHER_VIP));
                    story.client(first).sent(forwarded(story, first, FIRST));
                    Packet same = at(FIRST, story.udp(CLIENT, VIP));
                    story.client(same).sent(story.forwarded(same, OTHER_TARGET));
                    Packet other = at(FIRST + 1, story.udp(CLIENT, VIP));
                    story.weights(OPEN_TARGET);
                    story.client(other).sent(forwarded(story, other, FIRST + 1));
                }),
                Row.of("a listener on one port has priority over a range that contains the port", story -> {
                    range(story, OPEN_TARGET);
                    story.node(setup -> setup.with(new Listener(
                            Optional.of(OTHER_VIP.address(story.family())),
                            Side.CLIENTS,
                            FIRST + 5,
                            Setup.both(),
                            Setup.PROXY,
                            Setup.GROUP,
                            false,
                            true)));
                    Packet one = at(FIRST + 5, story.syn(CLIENT, OTHER_VIP));
                    story.client(one).counting(Count.SYNS).sent(story.forwarded(one));
                    Packet next = at(FIRST + 6, story.syn(CLIENT, OTHER_VIP));
                    story.client(next).counting(OPEN_TARGET, Count.SYNS).sent(forwarded(story, next, FIRST + 6));
                }),
                Row.of("a VIP's range has priority over an interface listener", story -> {
                    range(story, OPEN_TARGET);
                    story.node(setup -> setup.with(new Listener(
                            Optional.empty(),
                            Side.CLIENTS,
                            FIRST + 5,
                            Setup.both(),
                            Setup.PROXY,
                            Setup.GROUP,
                            false,
                            false)));
                    Packet vip = at(FIRST + 5, story.syn(CLIENT, OTHER_VIP));
                    story.client(vip).counting(OPEN_TARGET, Count.SYNS).sent(forwarded(story, vip, FIRST + 5));
                    Packet any = at(FIRST + 5, story.syn(CLIENT, ANYWHERE));
                    story.client(any).counting(Count.SYNS).sent(story.forwarded(any));
                }),
                Row.of("an interface listens on a range, too", story -> {
                    story.node(setup -> setup.with(new Listener(
                                            Optional.empty(),
                                            Side.CLIENTS,
                                            FIRST,
                                            Setup.both(),
                                            Setup.OTHER_PROXY,
                                            Setup.OTHER_GROUP,
                                            false,
                                            false)
                                    .upTo(LAST))
                            .sending(Setup.OTHER_GROUP, OPEN_TARGET));
                    Packet syn = at(FIRST + 9, story.syn(CLIENT, ANYWHERE));
                    story.client(syn).counting(OPEN_TARGET, Count.SYNS).sent(forwarded(story, syn, FIRST + 9));
                }),
                Row.of("an error about a datagram to a target without a port reaches the client", story -> {
                            range(story, OPEN_TARGET);
                            Packet datagram = at(FIRST, story.udp(CLIENT, OTHER_VIP, 40));
                            story.client(datagram).sent(forwarded(story, datagram, FIRST));
                            IcmpRows.answers(
                                    story,
                                    SERVER_ROUTER,
                                    datagram.toward(OPEN_TARGET.address(story.family()), FIRST),
                                    datagram,
                                    Integer.MAX_VALUE);
                        })
                        .everywhere(),
                Row.of("a replicated flow continues on the same port, whichever end sends first", story -> {
                            range(story, OPEN_TARGET);
                            carriedByPeer(story, FIRST + 3, TCP);
                            carriedByPeer(story, FIRST + 4, UDP);
                            Packet data = at(FIRST + 3, story.tcp(CLIENT, OTHER_VIP, ACK));
                            story.client(data).promoting(OPEN_TARGET).sent(forwarded(story, data, FIRST + 3));
                            Packet answer = story.udp(OPEN_TARGET, CLIENT)
                                    .outOf(OPEN_TARGET.address(story.family()), FIRST + 4);
                            story.target(answer)
                                    .promoting(OPEN_TARGET)
                                    .sent(answer.outOf(OTHER_VIP.address(story.family()), FIRST + 4)
                                            .routed(Side.CLIENTS, CLIENT));
                            assertThat(story.path().shadows().size()).isZero();
                        })
                        .counting(Reason.PROMOTED),
                Row.of("a fixed-port target does not take the flows of a portless target at the same address", story -> {
                            range(story, OPEN_TARGET);
                            try (Neighbour _ = new Neighbour(story, FIRST + 3)) {
                                handshake(story, FIRST + 3);
                                story.path().tables().clear();
                                carriedByPeer(story, FIRST + 3, UDP);
                                Packet datagram = at(FIRST + 3, story.udp(CLIENT, OTHER_VIP));
                                story.client(datagram)
                                        .promoting(OPEN_TARGET)
                                        .sent(forwarded(story, datagram, FIRST + 3));
                            }
                        })
                        .counting(Reason.PROMOTED));
    }

    /** A second target that has the same address as OPEN_TARGET, but a fixed port. */
    private static final class Neighbour implements AutoCloseable {

        private static final int INDEX = 2 * Role.values().length + 1;

        private final BpfMap indices;
        private final Arena arena = Arena.ofConfined();
        private final MemorySegment key = TargetAbi.TargetKey.LAYOUT.allocate(arena);

        Neighbour(Story story, int port) {
            Addresses.put(TargetAbi.TargetKey.ADDRESS, key, OPEN_TARGET.address(story.family()));
            TargetAbi.TargetKey.PORT.set(key, port);
            TargetAbi.TargetKey.FAMILY.set(key, Addresses.number(story.family()));
            MemorySegment target = TargetAbi.Target.LAYOUT.allocate(arena);
            Addresses.put(TargetAbi.Target.ADDRESS, target, OPEN_TARGET.address(story.family()));
            TargetAbi.Target.PORT.set(target, port);
            TargetAbi.Target.FAMILY.set(target, Addresses.number(story.family()));
            story.path().objects().map(MapShape.TARGETS).update(Installation.number(INDEX, arena), target);
            indices = story.path().objects().map(MapShape.TARGET_INDICES);
            indices.update(key, Installation.number(INDEX, arena));
        }

        @Override
        public void close() {
            indices.delete(key);
            arena.close();
        }
    }

    private static void range(Story story, Role target) {
        story.node(setup -> setup.with(range(story, OTHER_VIP, Setup.OTHER_PROXY, Setup.OTHER_GROUP))
                .sending(Setup.OTHER_GROUP, target));
    }

    private static Listener range(Story story, Role vip, int proxy, int group) {
        return new Listener(
                        Optional.of(vip.address(story.family())),
                        Side.CLIENTS,
                        FIRST,
                        Setup.both(),
                        proxy,
                        group,
                        false,
                        true)
                .upTo(LAST);
    }

    private static Packet at(int port, Packet packet) {
        return packet.toward(packet.destination(), port);
    }

    private static Packet forwarded(Story story, Packet packet, int port) {
        return packet.toward(OPEN_TARGET.address(story.family()), port).routed(OPEN_TARGET.side(), OPEN_TARGET);
    }

    /**
     * Sends a reply from the target's {@code port}. Expects the reply to be forwarded with the VIP as its source
     * address, and with the same source port.
     */
    private static void answers(Story story, Packet packet, int port) {
        Packet answer = packet.outOf(OPEN_TARGET.address(story.family()), port);
        Packet translated = answer.outOf(OTHER_VIP.address(story.family()), port);
        story.leaves(
                story.target(answer),
                story.hook() == Hook.EGRESS ? translated : translated.routed(Side.CLIENTS, CLIENT));
    }

    private static void handshake(Story story, int port) {
        Packet syn = at(port, story.syn(CLIENT, OTHER_VIP));
        story.client(syn).counting(OPEN_TARGET, Count.SYNS).sent(forwarded(story, syn, port));
        answers(story, story.synAck(OPEN_TARGET, CLIENT), port);
        Packet ack = at(port, story.tcp(CLIENT, OTHER_VIP, ACK));
        story.client(ack)
                .counting(OPEN_TARGET, Count.HANDSHAKES)
                .confirming(OPEN_TARGET, Setup.OTHER_PROXY)
                .sent(forwarded(story, ack, port));
        answers(story, story.tcp(OPEN_TARGET, CLIENT, ACK), port);
    }

    private static void carriedByPeer(Story story, int port, int protocol) {
        FlowRecord flow = PeerFlows.flow(story.family(), CLIENT, OTHER_VIP, OPEN_TARGET, protocol);
        FlowRecord moved = new FlowRecord(
                flow.protocol(),
                flow.client(),
                new Flow.Peer(flow.vip().address(), port),
                new Endpoint(flow.target().address(), Optional.empty(), port),
                flow.proxy(),
                flow.age(),
                flow.idle());
        assertThat(story.path().shadows().put(PeerFlows.PEER, List.of(moved)).stored())
                .isEqualTo(1);
    }
}
