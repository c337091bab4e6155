// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.PoolAbi;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.engine.image.ServiceOptions.ProxyOptions;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.Cidr;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Test cases for choosing a target: round robin, least connections, access lists and session persistence. */
final class PoolRows {

    private static final Pooling TURNS = Pooling.of(Flag.ROUND_ROBIN.bit());
    private static final Pooling LEAST = Pooling.of(Flag.LEAST.bit());
    private static final Pooling STORED = TURNS.storing(32, 128);

    private PoolRows() {}

    static List<Row> all() {
        return Stream.of(algorithms(), limits(), access(), persistence())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> algorithms() {
        return List.of(
                Row.of(
                        "round robin alternates targets, and a repeated SYN keeps its target without advancing it",
                        story -> {
                            pool(story, TURNS, TARGET, OTHER_TARGET, TARGET);
                            opens(story, 1, TARGET);
                            story.asks(from(story, 1, story.syn(CLIENT, VIP)));
                            opens(story, 2, OTHER_TARGET);
                            opens(story, 3, TARGET);
                            opens(story, 4, TARGET);
                            opens(story, 5, OTHER_TARGET);
                        }),
                Row.of("datagrams of one flow advance round robin once", story -> {
                    pool(story, TURNS, TARGET, OTHER_TARGET);
                    story.asks(story.udp(CLIENT, VIP));
                    story.asks(story.udp(CLIENT, VIP));
                    story.asks(story.udp(CLIENT, VIP));
                    opens(story, 1, OTHER_TARGET);
                }),
                Row.of(
                        "least connections counts handshakes that are under way, and no connection that has ended",
                        story -> {
                            pool(story, LEAST, TARGET);
                            for (int port = 1; port <= 3; port++) {
                                connects(story, port, TARGET);
                            }
                            pool(story, LEAST, TARGET, OTHER_TARGET);
                            opens(story, 4, OTHER_TARGET);
                            opens(story, 5, OTHER_TARGET);
                            resets(story, 1, TARGET);
                            resets(story, 2, TARGET);
                            opens(story, 6, TARGET);
                        }),
                Row.of("least connections finds the idle target at each position of a pool of 20", story -> {
                    pool(story, LEAST, TARGET);
                    int idle = Setup.index(TARGET, story.family());
                    for (int position = 0; position < 20; position++) {
                        // The data path scans a pool's targets in index order, and the idle target's index is fixed. So
                        // to vary its position in the scan, vary the index at which the pool starts.
                        int first = idle - position;
                        List<Integer> slots = IntStream.range(0, 1000)
                                .mapToObj(slot -> first + slot % 20)
                                .toList();
                        story.node(setup -> setup.withSlots(new Slice(Setup.GROUP, story.family()), slots));
                        try (MappedArray loads =
                                story.path().objects().map(MapShape.LOADS).map()) {
                            for (int index : slots.subList(0, 20)) {
                                loads.writeInt(index, PoolAbi.Load.ACTIVE.offset(), index == idle ? 0 : 100);
                            }
                        }
                        opens(story, 1 + position, TARGET);
                    }
                }),
                Row.of("a proxy's own timeout for UDP ends a flow that was not answered", story -> {
                    pool(story, TURNS.withOptions(new ProxyOptions(0, 5, 0, 0, 0, 0, false)), TARGET, OTHER_TARGET);
                    Packet datagram = story.udp(CLIENT, VIP);
                    story.asks(datagram);

                    story.later(7);
                    story.client(datagram).sent(story.forwarded(datagram, OTHER_TARGET));
                }));
    }

    private static List<Row> limits() {
        Pooling oneEach = Pooling.NONE.withLimits(Map.of(TARGET, 1, OTHER_TARGET, 1));
        return List.of(
                Row.of("a full target gets no new connection until one has ended, and others take its share", story -> {
                            pool(story, oneEach, TARGET);
                            connects(story, 1, TARGET);
                            pool(story, oneEach, TARGET, TARGET, TARGET, OTHER_TARGET);
                            connects(story, 2, OTHER_TARGET);
                            story.client(from(story, 3, story.syn(CLIENT, VIP))).dropped(Reason.TARGET_FULL);
                            resets(story, 1, TARGET);
                            connects(story, 3, TARGET);
                        })
                        .counting(Reason.TARGET_FULL),
                Row.of("of a burst of handshakes, only as many complete as the target has room for", story -> {
                            pool(story, oneEach, TARGET);
                            opens(story, 1, TARGET);
                            opens(story, 2, TARGET);
                            accepts(story, 1, TARGET);
                            accepts(story, 2, TARGET);
                            completes(story, 1, TARGET);
                            story.client(from(story, 2, story.tcp(CLIENT, VIP, ACK)))
                                    .dropped(Reason.TARGET_FULL);
                            resets(story, 1, TARGET);
                            completes(story, 2, TARGET);
                        })
                        .counting(Reason.TARGET_FULL),
                Row.of(
                                "a connection that its client has reset no longer counts against the limit, and the port's next one counts as new",
                                story -> {
                                    pool(story, oneEach, TARGET);
                                    connects(story, 1, TARGET);
                                    story.later(2);
                                    story.asks(from(story, 1, story.tcp(CLIENT, VIP, RST)));
                                    connects(story, 2, TARGET);
                                    story.client(from(story, 1, story.syn(CLIENT, VIP)))
                                            .dropped(Reason.TARGET_FULL);
                                })
                        .counting(Reason.TARGET_FULL),
                Row.of("with :reject, a client is rejected when all targets are full", story -> {
                            story.node(setup -> setup.withListeners(setup.listeners().stream()
                                    .map(Listener::rejecting)
                                    .toList()));
                            pool(story, oneEach, TARGET);
                            connects(story, 1, TARGET);
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn).rejected(RejectRows.reset(syn, RST | ACK, 0, Story.CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED));
    }

    private static List<Row> access() {
        return List.of(
                Row.of("the most specific prefix decides whether a client may open a flow", story -> {
                            int bits = story.family().bits();
                            story.pool(Pooling.NONE.withAccess(Map.of(
                                    new Cidr(CLIENT.address(story.family()), 0),
                                    false,
                                    new Cidr(CLIENT.address(story.family()), bits - 8),
                                    true,
                                    new Cidr(OTHER_CLIENT.address(story.family()), bits),
                                    false)));
                            story.handshake();
                            story.client(story.syn(OTHER_CLIENT, VIP)).dropped(Reason.DENIED);
                            story.client(story.udp(OTHER_CLIENT, VIP)).dropped(Reason.DENIED);
                            story.client(story.tcp(OTHER_CLIENT, VIP, ACK)).dropped(Reason.DENIED);
                            story.client(story.syn(FAR_CLIENT, VIP)).dropped(Reason.DENIED);
                        })
                        .counting(Reason.DENIED),
                Row.of("a denied client keeps its connections, and new ones are dropped silently", story -> {
                            story.handshake();
                            RejectRows.nobody(story);
                            story.pool(Pooling.NONE.withAccess(
                                    Map.of(new Cidr(CLIENT.address(story.family()), 0), false)));
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            story.client(from(story, 1, story.syn(CLIENT, VIP))).dropped(Reason.DENIED);
                        })
                        .counting(Reason.DENIED),
                Row.of("a denied client of a proxy with SNI routes gets no answer", story -> {
                            story.routeByName();
                            story.pool(Pooling.NONE.withAccess(
                                    Map.of(new Cidr(CLIENT.address(story.family()), 0), false)));
                            story.client(story.syn(CLIENT, VIP)).dropped(Reason.DENIED);
                        })
                        .counting(Reason.DENIED));
    }

    private static List<Row> persistence() {
        return List.of(
                Row.of(
                        "a stored client keeps its server through new targets and a drain, until its entry expires",
                        story -> {
                            pool(story, STORED, TARGET);
                            connects(story, 1, TARGET);
                            Pooling.forgetAllButClients(story.path().objects());
                            pool(story, STORED, OTHER_TARGET, OTHER_TARGET, TARGET);
                            opens(story, 2, TARGET);
                            story.node(setup ->
                                    setup.sending(Setup.GROUP, OTHER_TARGET).withholding(true, TARGET));
                            story.later(Pooling.STORED_SECONDS - 1);
                            opens(story, 3, TARGET);
                            story.later(10);
                            opens(story, 4, OTHER_TARGET);
                        }),
                Row.of(
                        "a client whose server has failed gets another one, and stays there when the first is back",
                        story -> {
                            pool(story, STORED, TARGET);
                            connects(story, 1, TARGET);
                            story.later(1);
                            pool(story, STORED, OTHER_TARGET);
                            connects(story, 2, OTHER_TARGET);
                            Pooling.forgetAllButClients(story.path().objects());
                            pool(story, STORED, TARGET, OTHER_TARGET);
                            opens(story, 3, OTHER_TARGET);
                        }),
                Row.of(
                        "only a complete handshake stores a client, and its first connections go to one server",
                        story -> {
                            pool(story, STORED, TARGET, OTHER_TARGET);
                            opens(story, 1, TARGET);
                            opens(story, 2, TARGET);
                            accepts(story, 1, TARGET);
                            assertThat(stored(story)).isZero();
                            completes(story, 1, TARGET);
                            assertThat(stored(story)).isOne();
                        }),
                Row.of(
                        "a UDP flow that is confirmed late does not move a client away from its later connection",
                        story -> {
                            pool(story, STORED, TARGET);
                            story.asks(story.udp(CLIENT, VIP));
                            story.later(1);
                            Pooling.forgetAllButClients(story.path().objects());
                            pool(story, STORED, OTHER_TARGET, TARGET);
                            connects(story, 1, OTHER_TARGET);
                            story.later(1);
                            Packet datagram = story.udp(CLIENT, VIP);
                            story.client(datagram).confirming(TARGET).sent(story.forwarded(datagram));
                            opens(story, 2, OTHER_TARGET);
                        }),
                Row.of("clients of one prefix and proxies of one group share a server", story -> {
                    story.node(
                            setup -> setup.with(Setup.vip(OTHER_VIP, story.family(), Setup.OTHER_PROXY, Setup.GROUP)));
                    pool(story, TURNS.storing(24, 64), TARGET);
                    connects(story, 1, TARGET);
                    Pooling.forgetAllButClients(story.path().objects());
                    pool(story, TURNS.storing(24, 64), OTHER_TARGET, TARGET);
                    Packet neighbour = story.syn(OTHER_CLIENT, OTHER_VIP);
                    story.client(neighbour).counting(Count.SYNS).sent(story.forwarded(neighbour));
                    Packet stranger = story.syn(FAR_CLIENT, OTHER_VIP);
                    story.client(stranger)
                            .counting(OTHER_TARGET, Count.SYNS)
                            .sent(story.forwarded(stranger, OTHER_TARGET));
                }));
    }

    static int stored(Story story) {
        int[] count = {0};
        story.path().objects().map(MapShape.PERSISTENCE).forEach((key, value) -> count[0]++);
        return count[0];
    }

    static void pool(Story story, Pooling pooling, Role... turns) {
        story.node(setup -> Pooling.inTurns(setup, turns));
        story.pool(pooling);
    }

    static Packet from(Story story, int port, Packet request) {
        return request.outOf(CLIENT.address(story.family()), port);
    }

    static Packet to(Story story, int port, Packet reply) {
        return reply.toward(CLIENT.address(story.family()), port);
    }

    static void opens(Story story, int port, Role target) {
        Packet syn = from(story, port, story.syn(CLIENT, VIP));
        story.client(syn).counting(target, Count.SYNS).sent(story.forwarded(syn, target));
    }

    static void accepts(Story story, int port, Role target) {
        story.answers(to(story, port, story.synAck(target, CLIENT)));
    }

    static void completes(Story story, int port, Role target) {
        Packet ack = from(story, port, story.tcp(CLIENT, VIP, ACK));
        story.client(ack).counting(target, Count.HANDSHAKES).confirming(target).sent(story.forwarded(ack, target));
    }

    static void connects(Story story, int port, Role target) {
        opens(story, port, target);
        accepts(story, port, target);
        completes(story, port, target);
    }

    private static void resets(Story story, int port, Role target) {
        Packet reset = to(story, port, story.tcp(target, CLIENT, RST));
        story.target(reset).counting(target, Count.EARLY_RESETS).sent(story.returned(reset));
    }
}
